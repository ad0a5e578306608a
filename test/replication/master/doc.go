// Package master tests Vermilion as the master of Redis replicas, and compares the replicas' data with the master's.
package master
