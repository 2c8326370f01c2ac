//! Plans for databases: shared data directories, members and roles.
