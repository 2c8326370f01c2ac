//! Guards that must hold when the configuration is wrong.
