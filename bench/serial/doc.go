// Package serial computes the serial fraction of a program from its CPU profile: the largest share of the work that one
// goroutine carries, and the largest share that is done while one lock is held. By Amdahl's law, a share of 10% limits
// the program to ten cores. The method counts CPU time, so it works on a machine with few cores.
//
// Every approximation errs towards a larger share:
//   - The total includes only samples with a profiler label. That excludes the load generator, and also the scheduler
//     and the background garbage collector.
//   - Goroutines with the same labels and entry function count as one.
//   - All locks of a package that have the same field name count as one, unless they are declared private.
package serial
