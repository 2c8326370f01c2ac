//! One-shot services and update delays.
