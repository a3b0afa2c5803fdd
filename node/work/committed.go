package work

import (
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/store"
)

// ErrClaimed means that a job belongs to another node, or to a later term.
var ErrClaimed = errors.New("another node is working on it")

// Tenure is a committed Claim.
type Tenure struct {
	Claim
	// Renewed is when the owner last committed the job, by cluster.Cluster.AgreedNow.
	Renewed time.Time
	// Contested stays true once the job has been taken from a node that may only be frozen, and write at any time.
	Contested bool
}

// Committed assigns the jobs of a table through Raft. Every change fails without a quorum, so no two nodes ever get the
// same term. It is safe for concurrent use.
type Committed[M proto.Message] struct {
	Cluster *cluster.Cluster
	Store   *store.Store
	Table   *store.Table[M]
	// Guard is the space of store.Tx.Lock. All releases must use the same one.
	Guard string
	// Timeout frees the job of a node that is alive but does not renew it, as after the loss of its disk.
	Timeout time.Duration
	// Tenure reads a record, and SetTenure writes it. Ended follows from the record's other fields, so it is only read.
	Tenure    func(M) Tenure
	SetTenure func(M, Tenure)
}

// Change commits a change of a job, whoever owns it. The job is empty if it is new. change may be called repeatedly.
func (c *Committed[M]) Change(ctx context.Context, id string, change func(M) error) (M, error) {
	return store.Transact(ctx, c.Store, func(tx *store.Tx) (M, error) { return c.changeIn(ctx, tx, id, change) })
}

func (c *Committed[M]) changeIn(ctx context.Context, tx *store.Tx, id string, change func(M) error) (none M, _ error) {
	if err := tx.Lock(ctx, c.Guard, id); err != nil {
		return none, err
	}
	job, ok := c.Table.Get(id)
	if !ok {
		job = cluster.NewMessage[M]()
	}
	if err := change(job); err != nil {
		return none, err
	}
	return job, c.Table.CommitIn(ctx, tx, id, job)
}

// Age returns the time since a job's owner last committed it.
func (c *Committed[M]) Age(job M) time.Duration {
	return c.Cluster.AgreedNow().Sub(c.Tenure(job).Renewed)
}

// Vacant reports whether no other node is working on a job.
func (c *Committed[M]) Vacant(job M) bool {
	t := c.Tenure(job)
	return !c.foreign(t) || !c.Cluster.Health(t.Node).Alive() || c.Age(job) > c.Timeout
}

func (c *Committed[M]) foreign(t Tenure) bool {
	return !t.Ended && t.Node != "" && t.Node != c.Cluster.Self()
}

// Take assigns a vacant job to this node in a new term, or returns ErrClaimed. prepare can refuse or change the job,
// and returns the lowest term that will do. After it succeeds, this node knows everything that was committed before,
// which a commit alone does not ensure on a node that has just started.
func (c *Committed[M]) Take(ctx context.Context, id string, prepare func(M) (term int64, err error)) (M, error) {
	take := func(job M) error {
		if !c.Vacant(job) {
			return ErrClaimed
		}
		old := c.Tenure(job)
		term, err := prepare(job)
		c.SetTenure(job, Tenure{
			Claim:   Claim{Term: max(term, old.Term+1), Node: c.Cluster.Self()},
			Renewed: c.Cluster.AgreedNow(), Contested: old.Contested || c.foreign(old),
		})
		return err
	}
	return store.Transact(ctx, c.Store, func(tx *store.Tx) (M, error) {
		job, err := c.changeIn(ctx, tx, id, take)
		if err != nil {
			return job, err
		}
		return job, tx.AwaitApplied(ctx)
	})
}

// Update changes and renews a job. It returns ErrClaimed unless this node is still working on it, in the term of held.
func (c *Committed[M]) Update(ctx context.Context, id string, held M, change func(M)) error {
	_, err := c.Change(ctx, id, func(job M) error {
		t := c.Tenure(job)
		if !c.holds(t, held) {
			return ErrClaimed
		}
		t.Renewed = c.Cluster.AgreedNow()
		c.SetTenure(job, t)
		change(job)
		return nil
	})
	return err
}

func (c *Committed[M]) holds(t Tenure, held M) bool {
	return t.Claim == Claim{Term: c.Tenure(held).Term, Node: c.Cluster.Self()}
}

// Renew is like an Update without a change, but only commits after a quarter of Timeout. The rest allows for a lost
// quorum.
func (c *Committed[M]) Renew(ctx context.Context, id string, held M) error {
	if job, ok := c.Table.Get(id); ok && c.holds(c.Tenure(job), held) && c.Age(job) < c.Timeout/4 {
		return nil
	}
	return c.Update(ctx, id, held, func(M) {})
}

// Release is an Update that leaves the job to any node, without making it contested.
func (c *Committed[M]) Release(ctx context.Context, id string, held M) error {
	return c.Update(ctx, id, held, func(job M) {
		t := c.Tenure(job)
		t.Node = ""
		c.SetTenure(job, t)
	})
}
