//! Version rules of products, and specs that the engine refuses.
