package master

// Failover is the hand-over of the master's role that FAILOVER asks for: writes wait until a replica has everything,
// and then that replica becomes the master and this server its replica. It is written with the gate closed.
type Failover struct {
	State failoverState
	Host  string // of the replica; "": the first one that has everything
	Port  int
	Until int64 // Unix ms at which it is given up, or with force done nevertheless; 0: never
	Force bool
}

type failoverState uint8

const (
	NoFailover        failoverState = iota
	FailoverWaits                   // for a replica to have everything
	FailoverHandsOver               // the replica is asked to be the master
)

func (f failoverState) String() string {
	return [...]string{"no-failover", "waiting-for-sync", "failover-in-progress"}[f]
}
