package shared

// ClientVersion is the version of this module.
const ClientVersion = "0.12.0"
