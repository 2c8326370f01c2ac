//! The names and counts that plans, history and nodes report.
