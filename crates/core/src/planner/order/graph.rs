//! A dependency graph for ordering steps. Entries are numbered from 0, and an edge points from an entry to one that it
//! depends on. Cycles are allowed. Traversals take time linear in the number of entries and edges.

#[derive(Clone, Copy)]
pub(super) struct Edge {
    pub from: usize,
    pub to: usize,
    /// True if `from` starts only after `to` is done. False if `from` may also start at the same time as `to`.
    pub waits: bool,
}

#[derive(Clone)]
pub(super) struct Graph {
    outgoing: Vec<Vec<Edge>>,
    incoming: Vec<Vec<usize>>,
}

impl Graph {
    pub(super) fn new(entries: usize) -> Self {
        Self { outgoing: vec![Vec::new(); entries], incoming: vec![Vec::new(); entries] }
    }

    pub(super) fn add(&mut self, edges: impl IntoIterator<Item = Edge>) {
        for edge in edges {
            self.outgoing[edge.from].push(edge);
            self.incoming[edge.to].push(edge.from);
        }
    }

    /// Adds dependencies that have a lower priority than the existing ones. An edge is skipped if it both lies on a
    /// cycle and contradicts the existing order.
    pub(super) fn add_weaker(&mut self, edges: Vec<Edge>) {
        let depths = self.depths();
        let mut with_all = self.clone();
        with_all.add(edges.iter().copied());
        let circles = with_all.circles();
        self.add(
            edges
                .into_iter()
                .filter(|edge| circles[edge.from] != circles[edge.to] || depths[edge.from] >= depths[edge.to]),
        );
    }

    /// Returns one flag for each entry in the graph. The flag is true for the given `entries`, and for every entry that
    /// they depend on, directly or indirectly.
    pub(super) fn before(&self, entries: impl IntoIterator<Item = usize>) -> Vec<bool> {
        self.reach(entries, |at| self.outgoing[at].iter().map(|edge| edge.to))
    }

    /// Returns a flag for each entry in the graph: true for `entries` and for everything that depends on them, directly
    /// or indirectly.
    pub(super) fn behind(&self, entries: impl IntoIterator<Item = usize>) -> Vec<bool> {
        self.reach(entries, |at| self.incoming[at].iter().copied())
    }

    fn reach<I: Iterator<Item = usize>>(
        &self,
        entries: impl IntoIterator<Item = usize>,
        next: impl Fn(usize) -> I,
    ) -> Vec<bool> {
        let mut reached = vec![false; self.outgoing.len()];
        let mut open = Vec::from_iter(entries);
        while let Some(at) = open.pop() {
            if !std::mem::replace(&mut reached[at], true) {
                open.extend(next(at));
            }
        }
        reached
    }

    /// Returns, for each entry, the length of the longest chain of entries that it waits for. Entries in a cycle share
    /// one depth.
    pub(super) fn depths(&self) -> Vec<u32> {
        let circles = self.circles();
        let mut edges: Vec<&Edge> =
            self.outgoing.iter().flatten().filter(|edge| circles[edge.from] != circles[edge.to]).collect();
        edges.sort_by_key(|edge| circles[edge.from]);
        let mut depths = vec![0; circles.len()];
        for edge in edges {
            depths[circles[edge.from]] =
                depths[circles[edge.from]].max(depths[circles[edge.to]] + u32::from(edge.waits));
        }
        circles.into_iter().map(|circle| depths[circle]).collect()
    }

    /// Returns the number of each entry's strongly connected component, using Kosaraju's algorithm. A component only
    /// depends on components with lower numbers.
    fn circles(&self) -> Vec<usize> {
        let count = self.outgoing.len();
        let mut finished = Vec::new();
        let mut is_seen = vec![false; count];
        let mut open: Vec<(usize, bool)> = (0..count).map(|at| (at, false)).collect();
        while let Some((at, is_left)) = open.pop() {
            if is_left {
                finished.push(at);
            } else if !std::mem::replace(&mut is_seen[at], true) {
                open.push((at, true));
                open.extend(self.incoming[at].iter().map(|next| (*next, false)));
            }
        }
        let mut circles = vec![None; count];
        for (number, first) in finished.into_iter().rev().enumerate() {
            let mut open = vec![first];
            while let Some(at) = open.pop() {
                if circles[at].is_none() {
                    circles[at] = Some(number);
                    open.extend(self.outgoing[at].iter().map(|edge| edge.to));
                }
            }
        }
        circles.into_iter().flatten().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses edges: `a>b` means that `a` waits for `b`, and `a=b` means that `a` starts no earlier than `b`.
    fn edges(text: &str) -> Vec<Edge> {
        let edge =
            |word: &[u8]| Edge { from: (word[0] - b'a').into(), to: (word[2] - b'a').into(), waits: word[1] == b'>' };
        text.split_whitespace().map(|word| edge(word.as_bytes())).collect()
    }

    #[test]
    fn circles_go_together_unless_a_stronger_edge_decides() {
        for (strong, weak, depths) in [
            ("a>b b>c a>c", "", [2, 1, 0, 0]),
            ("d>c c=b b>a", "", [0, 1, 1, 2]),
            ("a>b b>c c>b c>d", "", [2, 1, 1, 0]),
            ("a>b b>c", "c>a", [2, 1, 0, 0]),
            ("a>b", "b>c c>a d>a", [2, 1, 0, 3]),
            ("a>d b>d", "a>b b>a", [1, 1, 0, 0]),
        ] {
            let mut graph = Graph::new(4);
            graph.add(edges(strong));
            graph.add_weaker(edges(weak));
            assert_eq!(graph.depths(), depths, "{strong}; {weak}");
        }
    }
}
