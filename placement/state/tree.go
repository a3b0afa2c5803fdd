package state

import (
	"hash/maphash"
	"iter"
)

// tree is an immutable map in key order. nil is the empty tree. An update copies O(log n) nodes and shares the rest.
//
// It is a treap whose priorities are hashes of the keys, so its shape depends only on the set of keys. That lets diff
// skip the subtrees that two versions share, which the radix tree of the entries cannot do for deleted keys.
type tree[V comparable] struct {
	key         string
	value       V
	priority    uint64
	left, right *tree[V]
}

// prioritySeed keeps users from choosing room names that unbalance a tree. The shape affects no result.
var prioritySeed = maphash.MakeSeed()

// above reports whether the root of t is nearer to the root than that of other in any tree that contains both keys.
func (t *tree[V]) above(other *tree[V]) bool {
	return t != nil && (other == nil || t.priority > other.priority || t.priority == other.priority && t.key < other.key)
}

func (t *tree[V]) withChildren(left, right *tree[V]) *tree[V] {
	if left == t.left && right == t.right {
		return t
	}
	return &tree[V]{t.key, t.value, t.priority, left, right}
}

// get returns the value of key, or the zero value.
func (t *tree[V]) get(key string) (value V) {
	for t != nil {
		switch {
		case key == t.key:
			return t.value
		case key < t.key:
			t = t.left
		default:
			t = t.right
		}
	}
	return value
}

// with returns a tree in which key has the given value. The zero value deletes the key.
func (t *tree[V]) with(key string, value V) *tree[V] {
	return t.put(&tree[V]{key: key, value: value, priority: maphash.String(prioritySeed, key)})
}

func (t *tree[V]) put(leaf *tree[V]) *tree[V] {
	var zero V
	switch {
	case t.above(leaf) && leaf.key < t.key:
		return t.withChildren(t.left.put(leaf), t.right)
	case t.above(leaf):
		return t.withChildren(t.left, t.right.put(leaf))
	}
	left, _, right := t.split(leaf.key)
	if leaf.value == zero {
		return left.concat(right)
	}
	leaf.left, leaf.right = left, right
	return leaf
}

// split returns the keys before key, the value of key, and the keys after it.
func (t *tree[V]) split(key string) (left *tree[V], value V, right *tree[V]) {
	switch {
	case t == nil:
		return nil, value, nil
	case key == t.key:
		return t.left, t.value, t.right
	case key < t.key:
		left, value, right = t.left.split(key)
		return left, value, t.withChildren(right, t.right)
	default:
		left, value, right = t.right.split(key)
		return t.withChildren(t.left, left), value, right
	}
}

// concat joins two trees. All keys of t must come before those of right.
func (t *tree[V]) concat(right *tree[V]) *tree[V] {
	switch {
	case t == nil:
		return right
	case right == nil:
		return t
	case t.above(right):
		return t.withChildren(t.left, t.right.concat(right))
	default:
		return right.withChildren(t.concat(right.left), right.right)
	}
}

func (t *tree[V]) walk(yield func(string, V) bool) bool {
	return t == nil || t.left.walk(yield) && yield(t.key, t.value) && t.right.walk(yield)
}

func (t *tree[V]) keys() iter.Seq[string] {
	return func(yield func(string) bool) { t.walk(func(key string, _ V) bool { return yield(key) }) }
}

func (t *tree[V]) values() iter.Seq[V] {
	return func(yield func(V) bool) { t.walk(func(_ string, value V) bool { return yield(value) }) }
}

// diff yields the values that differ between t and next in key order, with the zero value for a missing key.
func (t *tree[V]) diff(next *tree[V], yield func(before, after V) bool) bool {
	if t == next {
		return true
	}
	root := next
	if t.above(next) {
		root = t
	}
	oldLeft, before, oldRight := t.split(root.key)
	newLeft, after, newRight := next.split(root.key)
	return oldLeft.diff(newLeft, yield) && (before == after || yield(before, after)) && oldRight.diff(newRight, yield)
}
