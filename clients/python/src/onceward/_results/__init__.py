"""Converts results and fingerprints to their stored form, and back."""
