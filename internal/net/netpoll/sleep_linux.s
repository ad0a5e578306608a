// This file allows sleep_linux.go to declare a function that the runtime has.
