"""What every run is made of: settings, detector, state, baseline, report."""
