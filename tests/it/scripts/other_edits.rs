//! Rollbacks of a service whose failure came with an edit of more than its image.
