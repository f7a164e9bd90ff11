"""What a speaker observes on its node, and publishes in its ConfigurationState for the CLI."""
