import { createHash } from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { FleetError } from '../../core/errors.ts';
import { userName } from '../../core/local-system.ts';
import { kept } from '../../core/once-per.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { visible } from '../../core/terminal-text.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { type HostSession, isConnectionLost } from './host-session.ts';

/** On a tmpfs: a reboot ends every lock. */
export const lockDirectory = '/run/fleet/lock';
const beatEveryMs = 15_000;
/** Without a heartbeat for this long, a lock belongs to a run that crashed, and is taken over. */
export const staleAfterSeconds = 90;
/** A run that yields needs a round trip to each leader, which may be far away. */
const yieldTimeoutMs = 10_000;
const heldByAnother = 75;

/**
 * The locks of one run: one for each host that it changes and for each leader that it reaches, from before the first change until the
 * end, kept alive by a heartbeat. Two runs that reach a common leader cannot change the same cluster.
 */
export class Locks {
  readonly #owner: string;
  /** Hosts that this run has locked, or tried to lock. */
  readonly #touched = new Set<HostSession>();
  readonly #taken = new Map<HostSession, Promise<void>>();
  #leadersTaken: Promise<void> | undefined;
  /** Ends the attempts to lock the leaders. */
  #attempts = new AbortController();
  #heartbeat: NodeJS.Timeout | undefined;

  /** @param leaders in the order in which they are tried */
  constructor(
    private readonly runId: string,
    private readonly leaders: () => readonly HostSession[],
  ) {
    this.#owner = `${userName()}@${hostname()}, process ${process.pid} of ${machine()}, run ${runId}`;
  }

  /** Takes the locks of all reachable leaders, then the lock of the host. @throws FleetError LOCKED that names the holder */
  async acquire(session: HostSession): Promise<void> {
    this.#leadersTaken ??= this.#takeLeaders();
    await this.#leadersTaken;
    await this.#acquire(session);
  }

  /**
   * Between runs that all reach the first leader, its lock decides; the other leaders are locked in parallel. Runs that start with
   * different leaders could deadlock, so the newer run yields.
   */
  async #takeLeaders(): Promise<void> {
    const { signal } = this.#attempts;
    const leaders = this.leaders();
    const answers = await Promise.allSettled(leaders.map((leader) => leader.connect()));
    const reached = leaders.filter((_, index) => answers[index]?.status === 'fulfilled');
    for (let first = reached.shift(); first !== undefined && !signal.aborted; first = reached.shift()) {
      try {
        await this.#acquire(first);
        break;
      } catch (error) {
        if (!isConnectionLost(error)) throw error;
      }
    }
    if (signal.aborted) return;
    const attempts = reached.map(async (leader) => {
      try {
        await this.#acquire(leader, signal);
      } catch (error) {
        // A leader that cannot be locked for another reason is treated as down.
        if (!isLocked(error)) return;
        this.#attempts.abort();
        throw error;
      }
    });
    const lost = (await Promise.allSettled(attempts)).find(({ status }) => status === 'rejected');
    if (lost?.status !== 'rejected') return;
    await this.#releaseAll();
    throw lost.reason;
  }

  /** Once per run, unless the connection was lost. @param yieldSignal ends the wait for a newer run to yield */
  #acquire(session: HostSession, yieldSignal?: AbortSignal): Promise<void> {
    this.#touched.add(session);
    return kept(this.#taken, session, () =>
      this.#take(session, yieldSignal).catch((error) => {
        if (isConnectionLost(error)) this.#taken.delete(session);
        throw error;
      }),
    );
  }

  /** Reacquires the lock of a host after a reboot has cleared it. @throws FleetError LOCKED if another run was faster */
  async takeAgain(host: string): Promise<void> {
    const sessions = [...this.#taken.keys()].filter((session) => session.host === host);
    for (const session of sessions) this.#taken.delete(session);
    await Promise.all(sessions.map((session) => this.#acquire(session)));
  }

  async #take(session: HostSession, yieldSignal?: AbortSignal): Promise<void> {
    for (const until = Date.now() + scaled(yieldTimeoutMs); ; await sleep(200)) {
      const holder = await this.#attempt(session);
      if (holder === undefined) break;
      // Without an owner the lock is being taken or released at this moment.
      const mayYield = holder === '' || (yieldSignal !== undefined && this.runId < runIdOf(holder));
      if (mayYield && yieldSignal?.aborted !== true && Date.now() < until) continue;
      throw new FleetError({
        code: 'LOCKED',
        message: `another run holds the lock on ${session.host}: ${visible(holder)}`,
        host: session.host,
        fix: `Wait until it has ended. The lock of a run that crashed expires after ${staleAfterSeconds} s.`,
      });
    }
    this.#heartbeat ??= setInterval(() => void this.#beat(), beatEveryMs).unref();
  }

  /** @returns the owner if another run has the lock */
  async #attempt(session: HostSession): Promise<string | undefined> {
    let [answer] = await session.batch([{ script: takeScript(this.#owner, '') }], { deadlineMs: 30_000 });
    const holder = answer?.code === heldByAnother ? answer.stdout.trim() : '';
    if (isDead(holder)) {
      [answer] = await session.batch([{ script: takeScript(this.#owner, holder) }], { deadlineMs: 30_000 });
    }
    if (answer?.code === 0) return undefined;
    if (answer?.code === heldByAnother) return answer.stdout.trim();
    throw new FleetError({
      code: 'LOCK_FAILED',
      message: `cannot take the lock ${lockDirectory}: ${visible(answer?.stderr.trim() ?? 'no answer')}`,
      host: session.host,
      fix: 'fleet needs root on the host: check ansible_become and ansible_become_method.',
    });
  }

  async #beat(): Promise<void> {
    await Promise.allSettled(
      [...this.#touched].map((session) =>
        session.runBeside(beatScript(this.#owner), { deadlineMs: beatEveryMs }),
      ),
    );
  }

  /** A host that cannot be reached any more keeps its lock until that is stale. */
  async release(): Promise<void> {
    this.#attempts.abort();
    this.#attempts = new AbortController();
    this.#leadersTaken = undefined;
    await this.#releaseAll();
  }

  async #releaseAll(): Promise<void> {
    clearInterval(this.#heartbeat);
    this.#heartbeat = undefined;
    const sessions = [...this.#touched];
    this.#touched.clear();
    this.#taken.clear();
    await Promise.allSettled(
      sessions.map((session) =>
        session.batch([{ script: releaseScript(this.#owner) }], { deadlineMs: 10_000 }),
      ),
    );
  }
}

/** Names this boot of this machine and its process namespace: a PID is meaningless outside them. */
export function machine(): string {
  try {
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
    return createHash('sha256')
      .update(`${boot} ${readlinkSync('/proc/self/ns/pid')}`)
      .digest('hex')
      .slice(0, 12);
  } catch {
    return 'this machine';
  }
}

/** The machine and process that a lock's owner names. */
export function lockOwnerOf(
  owner: string,
): { readonly machine: string; readonly process: number } | undefined {
  const match = /process (\d+) of ([0-9a-f]{12}),/.exec(owner);
  return match?.[2] === undefined ? undefined : { machine: match[2], process: Number(match[1]) };
}

function runIdOf(owner: string): string {
  return /, run (\S+)$/.exec(owner)?.[1] ?? '';
}

function isLocked(thrown: unknown): boolean {
  return thrown instanceof FleetError && thrown.code === 'LOCKED';
}

/** Whether a lock's owner was a process of this machine that has ended. Its lock is taken over at once. */
export function isDead(owner: string): boolean {
  const run = lockOwnerOf(owner);
  if (run === undefined || run.machine !== machine()) return false;
  try {
    process.kill(run.process, 0);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}

/**
 * Non-root users work without a lock, because they cannot conflict with another run's changes. `mkdir` is atomic everywhere. A stale lock
 * is moved aside first, so that only one of two runs takes it over.
 * @param dead the owner whose lock may be taken over although its heartbeat is recent; empty for none
 */
function takeScript(owner: string, dead: string): ShellScript {
  return sh`[ -w /run ] || [ "$(id -u)" = 0 ] || exit 0
umask 077; lock=${lockDirectory}; owner=${owner}
mkdir -p "\${lock%/*}" || exit 1
take() { mkdir "$lock" 2>/dev/null && printf '%s\n' "$owner" > "$lock/owner" && date +%s > "$lock/beat"; }
take && exit 0
[ "$(cat "$lock/owner" 2>/dev/null)" = "$owner" ] && exit 0
# A lock that is just being made has no heartbeat yet: its own age counts until then.
beat=$(cat "$lock/beat" 2>/dev/null); beat=\${beat:-$(stat -c %Y "$lock" 2>/dev/null || date +%s)}; dead=${dead}
if [ $(($(date +%s) - beat)) -gt ${staleAfterSeconds} ] || { [ -n "$dead" ] && [ "$(cat "$lock/owner" 2>/dev/null)" = "$dead" ]; }; then
  stale=$(cat "$lock/owner" 2>/dev/null); aside="$lock.stale.$$"
  if mv "$lock" "$aside" 2>/dev/null; then
    if [ "$(cat "$aside/owner" 2>/dev/null)" = "$stale" ]; then rm -rf "$aside"; take && exit 0; else mv "$aside" "$lock"; fi
  fi
fi
# If the inventory has two names for one machine, the other one may not have written the owner yet.
held=$(cat "$lock/owner" 2>/dev/null); [ -n "$held" ] || { sleep 1; held=$(cat "$lock/owner" 2>/dev/null); }
[ "$held" = "$owner" ] && exit 0
printf '%s\n' "$held"; exit ${heldByAnother}`;
}

function beatScript(owner: string): ShellScript {
  return sh`[ "$(cat ${lockDirectory}/owner)" = ${owner} ] && date +%s > ${lockDirectory}/beat`;
}

function releaseScript(owner: string): ShellScript {
  return sh`owner=; { read -r owner < ${lockDirectory}/owner; } 2>/dev/null
# Renamed first: a late heartbeat would write into the folder while it is being deleted.
if [ "$owner" = ${owner} ]; then mv ${lockDirectory} ${`${lockDirectory}.released`}.$$ && rm -rf ${`${lockDirectory}.released`}.$$; rmdir /run/fleet/jobs /run/fleet 2>/dev/null; fi; true`;
}
