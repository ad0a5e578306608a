// Package archtest checks the structure of the code.
//
// layers.txt lists the folders of the project as layers, from the top to the bottom. A package may import what lies in
// layers below its own, and nothing beside it or above it. What the package needs from above it declares as a small
// interface or function, which its owner fills in. The test reads the imports from the go tool and names every one that
// points another way.
//
// exceptions.txt lists the functions that are too long, the exported names that no other package needs, and how many
// lines are too wide. Nothing may be added to the lists, and what is mended has to be removed.
package archtest
