//! What earlier releases stored, took and printed still works.
