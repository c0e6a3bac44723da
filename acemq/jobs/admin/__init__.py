"""The calls of an operator: `Jobs.read`, `Jobs.dead`, `Jobs.queues`, `Jobs.schedules` and the like."""
