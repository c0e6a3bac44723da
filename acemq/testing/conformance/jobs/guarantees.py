"""Table of what each job store guarantees, made from reports."""

from acemq.testing.conformance.guarantees import GuaranteeRow

JOB_ROWS: tuple[GuaranteeRow, ...] = (
    GuaranteeRow("accepted jobs survive the process", ("J-002",), needs="durable", refusal=""),
    GuaranteeRow("several processes share the store", ("J-016", "J-033"), needs="shared", refusal=""),
    GuaranteeRow(
        "enqueue and finish in your transaction",
        ("J-012", "J-013", "J-053", "J-121"),
        needs="transactional",
        refusal="",
    ),
    GuaranteeRow("notifies workers of other processes", ("J-110",), needs="push", refusal=""),
    GuaranteeRow("fetch and start in one round trip", ("J-180",), needs="starts_at_fetch", refusal=""),
    GuaranteeRow("a worker that lost its job cannot change it", ("J-034", "J-035", "J-036", "J-040")),
    GuaranteeRow("one job for a dedupe key", ("J-006", "J-007", "J-008", "J-009")),
    GuaranteeRow("a job can expire before its start", ("J-230",)),
    GuaranteeRow("debounce loses no call", ("J-231", "J-232", "J-236", "J-237")),
    GuaranteeRow("a job can wait for a signal", ("J-240", "J-241", "J-243", "J-244")),
    GuaranteeRow("signals queue up; progress renews attempts", ("J-249", "J-262")),
    GuaranteeRow("a failed job keeps signals, and is found by its key", ("J-267", "J-268")),
    GuaranteeRow("failed steps are seen and repeated", ("J-264", "J-265", "J-266")),
    GuaranteeRow("a restart replaces arguments and records, and loses no signal", ("J-295", "J-296")),
    GuaranteeRow("groups take turns, with exact caps", ("J-250", "J-253", "J-256")),
    GuaranteeRow("a rate for each group, and costs", ("J-280", "J-281", "J-283", "J-284")),
    GuaranteeRow("exact cap for all workers of a queue", ("J-024", "J-025")),
    GuaranteeRow("jobs with one lock run one at a time, in order", ("J-200", "J-202", "J-203", "J-207")),
    GuaranteeRow("a job waits for its dependencies", ("J-210", "J-212", "J-218", "J-219")),
    GuaranteeRow("exact rate limits for all workers", ("J-170", "J-171", "J-172", "J-174")),
    GuaranteeRow("kept results and recorded steps", ("J-160", "J-161", "J-163", "J-165", "J-166")),
    GuaranteeRow("at most one job for an occurrence of a schedule", ("J-081", "J-082", "J-084", "J-092")),
    GuaranteeRow("nothing starts in a paused queue", ("J-027", "J-030")),
    GuaranteeRow("jobs of lost workers are recovered", ("J-054", "J-055", "J-057")),
    GuaranteeRow("a failed change leaves everything as it was", ("J-051",)),
    GuaranteeRow(
        "most unfinished jobs",
        ("J-122",),
        lambda facts: f"{facts['max_active']:,}",
        needs="max_active",
        refusal="",
    ),
    GuaranteeRow("longest arguments and headers", ("J-011",), lambda facts: f"{facts['max_payload']:,} bytes"),
)
