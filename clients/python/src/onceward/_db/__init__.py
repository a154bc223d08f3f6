"""Records an effect in the application's own database transaction."""
