"""Check each measured request against the scenario's rules when a run ends.

The rules apply to each item (`items`), and to the request itself as the outermost one. The check runs once, and keeps
its state in the log. The `key` of an item becomes the mask of the effects that it lacks. Its `task` starts a list,
linked by `next`, with one entry for each effect that is in force. Only such an entry has `ended`: its first commit.
"""

import numpy as np

from sim.core.compiled.addresses import floats_at, make_array_accessor, prefetch
from sim.core.compiled.jit import f8, i8, kernel, u8, void
from sim.kernel.effects.items import are_related
from sim.kernel.effects.log import PREFETCH_ENTRIES, is_handler, log_of, newest_entry, older_entry, owner_of
from sim.kernel.effects.outbox import row_after
from sim.kernel.effects.visibility import commit_time, current_state
from sim.kernel.state import codes
from sim.kernel.state import effect_tables as fx
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex

verdicts_at = make_array_accessor(fx.VERDICT)


@kernel(i8, STATE, i8, i8)
def request_entry(S, owner, index):
    """Return the entry with which a request began, or 0 if it is not tracked."""
    e = newest_entry(S, owner, index)
    while e != 0 and log_of(S)[e].kind != fx.REQUEST:
        e = older_entry(S, e)
    return e


@kernel(i8, STATE, i8, i8, i8)
def mark_request(S, owner, index, mark):
    e = request_entry(S, owner, index)
    if e != 0:
        log_of(S)[e].epoch = mark
    return 1 if e != 0 else 0


@kernel(i8, STATE, i8)
def mark_unfinished(S, mark):
    """Write `mark` into the measured requests that still have work under way, and return the amount of that work."""
    log, found = log_of(S), 0
    for row in range(S.tasks.length):
        task = S.task[row]
        if is_handler(S, row):
            found += mark_request(S, owner_of(task.source, task.measured), task.index, mark)
    for row in range(S.messages.length):
        message = S.message[row]
        if (message.present or message.command or message.origin != NONE) and not (message.settled or message.handled):
            found += mark_request(S, owner_of(message.source, message.measured), message.index, mark)
    for row in range(NONE, S.effects.blocks):
        e = S.effects.open
        if row != NONE:
            e = row_after(S, annex(S).effect_block[row], annex(S).effect_block[row].handled)
        while e != 0:
            if log[e].ended == np.inf:
                found += mark_request(S, log[e].owner, log[e].index, mark)
            e = log[e].next
    return found


@kernel(void, STATE, i8, i8, u8)
def stop_expecting(S, request, item, effects):
    """Remove a mask of effects from those that an item, the items around it and the request still lack."""
    log = log_of(S)
    while item != 0:
        log[item].key &= ~effects
        item = log[item].item
    log[request].key &= ~effects


@kernel(i8, STATE, i8, i8)
def link_undos(S, request, newest):
    """Link the committed undos of a request by `next`, and return the first, or 0."""
    log, e, first = log_of(S), newest, 0
    while S.effects.has_undos and e > request:
        if log[e].kind == fx.UNDO and current_state(S, e) >= fx.COMMITTED:
            log[e].next, first = first, e
        e = older_entry(S, e)
    return first


@kernel(f8, STATE, i8, i8)
def time_of_reversal(S, effect, undo):
    """Return when the last of the linked undos has reversed an effect, or -1 if the effect is in force. An undo
    reverses all earlier occurrences in related items, and with a barrier the later ones too."""
    log, undone_at, has_barrier = log_of(S), -1.0, False
    while undo != 0:
        if log[undo].subject == log[effect].subject and are_related(S, log[undo].item, log[effect].item):
            undone_at = max(undone_at, commit_time(S, undo))
            has_barrier = has_barrier or log[undo].state != 0
        undo = log[undo].next
    return undone_at if has_barrier or commit_time(S, effect) <= undone_at else -1.0


@kernel(void, STATE, i8, i8, fx.VERDICT)
def count_occurrence(S, request, effect, verdict):
    """Count an effect that is in force, and add it to the list of its item unless it is a repetition."""
    log = log_of(S)
    name, item = int(log[effect].subject), log[effect].item
    total, holder = annex(S).effect_totals[name], log[item if item != 0 else request]
    total.occurrences += 1
    listed = holder.task
    while listed != NONE and log[listed].subject != name:
        listed = log[listed].next
    if listed == NONE:
        log[effect].ended, log[effect].next, holder.task = commit_time(S, effect), holder.task, effect
        stop_expecting(S, request, item, np.uint64(1 << name))
        return
    log[listed].ended = min(log[listed].ended, commit_time(S, effect))
    total.repeats += 1
    if (S.effects.at_most_once >> name) & 1:
        total.duplicates += 1
        verdict.duplicated += 1


@kernel(f8, STATE, i8, i8, fx.VERDICT)
def count_effects(S, request, newest, verdict):
    """Count the effects of a request that are in force, and return the time of the last reversal, or -1."""
    log, e, undos, reversed_at = log_of(S), newest, link_undos(S, request, newest), -1.0
    while e > request:
        if log[e].kind == fx.ITEM:  # an effect is expected of the innermost items that can have it
            stop_expecting(S, request, log[e].item, log[e].key)
        elif log[e].kind == fx.EFFECT and (log[e].context == 0 or current_state(S, e) >= fx.COMMITTED):
            undone_at = time_of_reversal(S, e, undos)
            reversed_at = max(reversed_at, undone_at)
            if undone_at < 0.0:
                count_occurrence(S, request, e, verdict)
        e = older_entry(S, e)
    return reversed_at


@kernel(i8, STATE, i8, i8, i8)
def related_effects(S, request, newest, item):
    """Return the mask of the effects that are in force in an item, around it or within it."""
    log, e, present = log_of(S), newest, 0
    while e > request:
        if log[e].kind == fx.EFFECT and log[e].ended < np.inf and are_related(S, log[e].item, item):
            present |= 1 << int(log[e].subject)
        e = older_entry(S, e)
    return present


@kernel(void, STATE, i8, i8, i8, i8, fx.VERDICT)
def check_absent_effects(S, request, newest, item, absent, verdict):
    """Apply the rules to a mask of effects that an item could have had, but lacks."""
    rules, entry = S.effects, log_of(S)[request]
    lost = absent & rules.at_least_once if entry.ended < np.inf and entry.state == codes.OK else 0
    verdict.missing |= lost
    for name in range(rules.names):
        annex(S).effect_totals[name].lost += (lost >> name) & 1
        verdict.lost += (lost >> name) & 1
    number = 0
    while rules.groups[number] != 0:
        group = rules.groups[number] & annex(S).edge_effects[entry.subject]
        if group & absent and group & ~absent & related_effects(S, request, newest, item):
            verdict.partial = 1
            verdict.missing |= group & absent
        number += 1


@kernel(void, STATE, i8, fx.VERDICT)
def check_request(S, e, verdict):
    """Fill in a request's verdict. Effects that are still on their way count as missing, and it is marked pending."""
    log, rules = log_of(S), S.effects
    request = log[e]
    possible, newest = annex(S).edge_effects[request.subject], newest_entry(S, request.owner, request.index)
    for name in range(rules.names):
        annex(S).effect_totals[name].requests += (possible >> name) & 1
    request.key = possible
    changed_at, part = count_effects(S, e, newest, verdict), newest
    while part >= e:
        if log[part].kind == fx.EFFECT and log[part].ended < np.inf:
            changed_at = max(changed_at, log[part].ended)
        elif part == e or log[part].kind == fx.ITEM:
            absent = np.int64(log[part].key) & possible
            if absent != 0:
                check_absent_effects(S, e, newest, 0 if part == e else part, absent, verdict)
        part = older_entry(S, part)
    is_unfinished = request.epoch != 0
    is_incomplete = verdict.missing != 0
    verdict.entry, verdict.started, verdict.source = e, request.time, request.owner // 2 - 1
    verdict.pending = is_incomplete and is_unfinished
    verdict.consistent = np.inf if is_incomplete else changed_at - request.time if changed_at >= 0.0 else np.nan
    if verdict.pending or not is_incomplete:
        verdict.late = (S.now if verdict.pending else changed_at) - request.time > rules.within
    verdict.violates = verdict.duplicated + verdict.lost + verdict.partial + verdict.late > 0


@kernel(f8, STATE, i8, inline=True)
def count_single_effect(S, e):
    """Handle the commonest request without a verdict: it can have one effect, and has had it once, in time and outside
    any block. Return the seconds until that effect, or -1 for any other request."""
    request = log_of(S)[e]
    effect = log_of(S)[newest_entry(S, request.owner, request.index)]
    if effect.kind != fx.EFFECT or effect.previous != e or effect.context != 0:
        return -1.0
    after_s = effect.time - request.time
    if annex(S).edge_effects[request.subject] != 1 << int(effect.subject) or after_s > S.effects.within:
        return -1.0
    total = annex(S).effect_totals[effect.subject]
    total.requests += 1
    total.occurrences += 1
    return after_s


@kernel(i8, STATE, u8, u8)
def check_requests(S, verdicts_address, times_address):
    """Write each measured request's time until it is consistent, and the verdicts of those that violate a rule into a
    zeroed array. Return the number of these verdicts."""
    log, verdicts = log_of(S), verdicts_at(verdicts_address, S.effects.requests)
    times_s, count, violations = floats_at(times_address, S.effects.requests), 0, 0
    mark_unfinished(S, 1)
    for e in range(1, S.effects.length):
        prefetch(log, e + 2 * PREFETCH_ENTRIES)
        if log[e].kind == fx.REQUEST:
            times_s[count] = count_single_effect(S, e)
            if times_s[count] < 0.0:
                check_request(S, e, verdicts[violations])  # without a violation, its counts stay zero for the next
                times_s[count] = verdicts[violations].consistent
                violations += int(verdicts[violations].violates)
            count += 1
    return violations
