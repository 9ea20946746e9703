import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { flushFunction, packScript, type StreamEnd, withPrograms } from './stream.ts';
import { inWorkFolder } from './work-folders.ts';

/**
 * The scripts that copy volumes as they were at one moment, while their pods run. Each volume is listed and then streamed. If a second list
 * is the same, that was a moment. Otherwise the pods are frozen while the entries that differ are packed on the node.
 * Lists have one entry per line, and \001 for a newline in a name.
 */

/** The volumes of one moment, on one node. */
export interface Moment {
  readonly dataFolder: string;
  readonly isGnu: boolean;
  readonly paths: readonly string[];
  /** From `holdWorkFolder`. */
  readonly work: string;
}

/** k3s unpacks a BusyBox whose tar can read a list of names. */
function withBundledTar({ dataFolder, isGnu }: Moment): ShellScript {
  return isGnu ? sh`:` : sh`PATH=${`${dataFolder}/data/current/bin`}:$PATH`;
}

/** It unpacks GNU find too. A list has the mtime only for BusyBox, whose archives lack the ctime. */
function functionsFor({ dataFolder, isGnu, paths, work }: Moment): ShellScript {
  const format = `%y %i %C@ %s ${isGnu ? '-' : '%Ts'} %p\\0`;
  return sh`${withPrograms(dataFolder)}
each() { at=0; for path in ${paths}; do own=${work}/$at; "$@" || return; at=$((at + 1)); done; }
list() {
  (cd "$path" && PATH=${`${dataFolder}/data/current/bin`}:$PATH find . ! -type s -printf ${format}) > "$own.raw"; listed=$?
  tr '\\n\\000' '\\001\\n' < "$own.raw" > "$own.$1" && return "$listed"
}
is_unchanged() { list again && [ "$(cksum < "$own.$1")" = "$(cksum < "$own.again")" ]; }`;
}

/**
 * Prints the sum of the file sizes in each volume. From then on, a write shows in the time of its file: `sync` makes mapped pages clean, and the
 * clock of the file system ticks, on some only once a second. The archives of BusyBox have only seconds too.
 */
export function beginScript(moment: Moment): ShellScript {
  return sh`${inWorkFolder(moment.work)}
${functionsFor(moment)}
${flushFunction}
tick=${moment.isGnu ? '0.02' : '1'}
begin() {
  list before 2> /dev/null || [ -s "$own.before" ] || list before || return
  flush "$path" || return
  grep -q '^[^ ]* [^ ]* [0-9]*\\.0*[1-9]' "$own.before" || tick=2
  awk '{ sum += $4 } END { printf "%.0f\\n", sum }' "$own.before"
}
each begin && sleep "$tick"`;
}

/** What tar says about an entry that is replaced meanwhile. The second pass has such an entry. */
const racingMessages =
  'No such file|Not a directory|Too many levels|Cannot readlink: Invalid|changed as we read|removed before we read|File shrank|short read|socket ignored|previous errors';

/** Prints the archive of one volume, which the control node has to check: tar goes on after an entry has changed under it. */
export function firstPassScript(moment: Moment, index: number): ShellScript {
  const { dataFolder, isGnu, paths, work } = moment;
  const log = `${work}/${index}.log`;
  return sh`${inWorkFolder(work)}
${withBundledTar(moment)}
{ ${packScript({ dataFolder, path: paths[index] ?? '' }, isGnu)}; } 2> ${log}; code=$?
said=$(grep -Ev ${racingMessages} ${log} | head -n 1)
[ -z "$said" ] && [ "$code" -le 2 ] && exit
printf '%s\\n' "\${said:-tar has ended with status $code}" >&2; exit 1`;
}

/** An entry of the first pass, as the control node has seen it arrive. */
interface Arrived {
  /** With one character for each byte. */
  readonly name: string;
  /** Only of a file that is no hard link to an earlier one. */
  readonly sizeBytes: number | undefined;
  readonly mtimeS: number;
  readonly ctime: string | undefined;
}

/** A line for `noteArrivedScript`. find prints ten digits of a fraction. */
export function arrivedLine({ name, sizeBytes, mtimeS, ctime }: Arrived): string {
  const [seconds, fraction = ''] = ctime?.split('.') ?? [];
  const time = seconds === undefined ? mtimeS : `${seconds}.${fraction.padEnd(10, '0')}`;
  return `${time} ${sizeBytes ?? '-'} ${name.replaceAll('\n', '\x01')}\n`;
}

/** Stores the lines on stdin. Only these entries can stay of the first pass. */
export function noteArrivedScript({ work }: Moment, index: number): ShellScript {
  return sh`${inWorkFolder(work)}
cat > ${work}/${index}.arrived`;
}

/**
 * Writes the entries that the first pass lacks, with their hard links and directories, and those that it has right.
 *
 * While tar read a directory, another one may have had its name. So an entry must have arrived with its own time and size. Twins have those
 * in common, and their path below two directories that may have been renamed: both are copied again. A rename changes the directory and
 * its parent.
 */
const compareProgram = String.raw`function name(line) { sub(/^[^ ]* [^ ]* [^ ]* [^ ]* [^ ]* /, "", line); return line }
function parent(path) { sub(/\/[^\/]*$/, "", path); return path }
function time() { return $5 == "-" ? $3 : $5 }
function find_twins(path, others,  at, key) {
  while (depth > 0 && index(path, renamed[depth]) != 1) depth--
  for (at = 1; at <= depth; at++) {
    key = time() " " $4 " " substr(path, length(renamed[at]))
    if (key in twins && twins[key] != $2 "") { inodes[$2]; inodes[twins[key]] }
    twins[key] = $2 ""
  }
  if ($1 == "d" && !($0 in others)) { if (path != "." && parent(path) in touched) renamed[++depth] = path "/"; touched[path] }
}
part == "directories" { if ($1 == "d") later[$0]; next }
part == "arrived" { arrived[$0]; next }
part == "before" {
  path = name($0); find_twins(path, later)
  if ($1 == "d") earlier[$0]
  if ((time() " " $4 " " path) in arrived || (time() " - " path) in arrived) copied[$0]
  next
}
part == "find" { if (!($0 in copied)) inodes[$2]; if (depth > 0 || $1 == "d") find_twins(name($0), earlier); next }
part == "mark" { if ($2 in inodes) { path = name($0); changed[path]; changed[parent(path)] }; next }
{ path = name($0); if (path in changed) print path > ENVIRON["changed"] }
$1 == "d" { print path "/"; next }
!(path in changed) { print path }`;

/** `plan` prints the bytes of the second pass. Only GNU tar leaves out holes. */
function planFunction({ isGnu }: Moment): ShellScript {
  const sum = `{ bytes += 2048 + (${isGnu ? '$1 * 512 < $2' : '0'} ? $1 * 512 : $2) } END { printf "%.0f\\n", bytes }`;
  return sh`plan() {
  echo . > "$own.changed"
  changed=$own.changed awk ${compareProgram} part=directories "$own.now" part=arrived "$own.arrived" part=before "$own.before" \\
    part=find "$own.now" part=mark "$own.now" part=print "$own.now" > "$own.kept" &&
    tr '\\n\\001' '\\000\\n' < "$own.changed" > "$own.names" &&
    (cd "$path" && xargs -0 stat -c '%b %s' < "$own.names" 2> /dev/null | awk ${sum})
}`;
}

export interface Pause {
  /** UIDs. */
  readonly pods: readonly string[];
  readonly limitS: number;
  /** What must stay free on the disk of the work folder. */
  readonly reserveBytes: number;
}

/** Ends the copy. `settledIn` reads its output. */
export function settleScript(moment: Moment, pause: Pause): ShellScript {
  const { work } = moment;
  return sh`${inWorkFolder(work)}
${functionsFor(moment)}
${planFunction(moment)}
total() { awk '$1 != "d" { files++ } END { print "volume", NR, files + 0 }' "$own.$1"; }
if each is_unchanged before 2> /dev/null; then each total before; exit; fi
estimate() { mv "$own.again" "$own.now" 2> /dev/null || list now 2> /dev/null; plan; }
needed=$(each estimate | awk '{ sum += $1 } END { printf "%.0f", sum }')
room=$(($(stat -f -c '%a * %S' ${work}) - ${Math.ceil(pause.reserveBytes)}))
[ "$needed" -le "$room" ] || { echo "full $needed $room"; exit; }
read -r begun _ < /proc/uptime
room=$room setsid sh -c ${guardScript(moment, pause).text} > ${work}/said 2>&1 < /dev/null 9<&-
read -r ended _ < /proc/uptime
if [ -e ${work}/packed ]; then echo "paused $begun $ended"; each total now
elif [ -e ${work}/late ]; then echo "late $needed"
elif [ -e ${work}/written ]; then echo written
else head -n 3 ${work}/said >&2; exit 1; fi`;
}

/**
 * Runs in a session of its own, and needs nothing from fleet to thaw the pods. It freezes the cgroup that the kubelet has made for each, so
 * the container runtime does not matter, and a container that starts meanwhile is frozen too.
 * @see https://docs.kernel.org/admin-guide/cgroup-v2.html#core-interface-files
 * @see https://docs.kernel.org/admin-guide/cgroup-v1/freezer-subsystem.html
 */
function guardScript(moment: Moment, { pods, limitS }: Pause): ShellScript {
  const { dataFolder, isGnu, paths, work } = moment;
  const packs = paths.map((path, index) => {
    const list = isGnu ? ['--null', '-T', `${work}/${index}.names`] : ['-T', `${work}/${index}.changed`];
    return sh`(trap '' XFSZ; ulimit -f $((room / 512)); ${withBundledTar(moment)}; ${packScript({ dataFolder, path }, isGnu, ['--no-recursion', ...list])}) > ${work}/${index}.tar || failed=1
room=$((room - $(stat -c %s ${work}/${index}.tar)))`;
  });
  return sh`${functionsFor(moment)}
${planFunction(moment)}
${flushFunction}
set --
for uid in ${pods}; do
  for root in /sys/fs/cgroup/freezer /sys/fs/cgroup; do
    group=$(find "$root" -maxdepth 7 -type d -name "*pod$(echo "$uid" | tr - '?')*" -prune 2> /dev/null | while read -r one; do
      [ ! -e "$one/freezer.state" ] && [ ! -e "$one/cgroup.freeze" ] || echo "$one"
    done | head -n 1)
    [ -z "$group" ] || { set -- "$@" "$group"; break; }
  done
done
tell() { for group; do
  if [ -e "$group/freezer.state" ]; then echo "\${word% *}" > "$group/freezer.state"; else echo "\${word#* }" > "$group/cgroup.freeze"; fi
done 2> /dev/null; }
freeze() { word='FROZEN 1'; tell "$@"; }
thaw() { word='THAWED 0'; tell "$@"; }
are_frozen() { for group; do
  [ ! -d "$group" ] || grep -Eqsx 'FROZEN|frozen 1' "$group/freezer.state" "$group/cgroup.events" || return
done; }
observe() { list now && plan > /dev/null; }
trap : HUP INT TERM
(
  until freeze "$@"; are_frozen "$@"; do sleep 0.01; done
  [ $# -gt 0 ] || flush ${work}
  failed=
  each observe || exit 0
  ${lines(...packs)}
  each is_unchanged now && are_frozen "$@" || { : > ${work}/written; exit; }
  [ -n "$failed" ] || : > ${work}/packed
) & worker=$!
(sleep ${limitS.toFixed(2)}; kill -KILL "$worker"; thaw "$@"; : > ${work}/late; kill 0) & timer=$!
wait "$worker" || { kill -KILL "$worker"; thaw "$@"; wait "$timer"; } 2> /dev/null
thaw "$@"
kill 0`;
}

export type Settled =
  /** Without `pausedMs` nothing has changed, and there is no second pass. */
  | {
      readonly volumes: readonly { readonly entries: number; readonly files: number }[];
      readonly pausedMs?: number;
    }
  | { readonly failure: 'full'; readonly neededBytes: number; readonly roomBytes: number }
  | { readonly failure: 'late'; readonly neededBytes: number }
  /** Something has written that is not frozen. */
  | { readonly failure: 'written' };

export function settledIn(stdout: string): Settled {
  const numbers = (word: string): readonly number[][] =>
    linesOf(stdout, word).map((line) => line.split(' ').map(Number));
  const [[full], [late], [paused]] = [numbers('full'), numbers('late'), numbers('paused')];
  if (full) return { failure: 'full', neededBytes: full[0] ?? 0, roomBytes: Math.max(0, full[1] ?? 0) };
  if (late) return { failure: 'late', neededBytes: late[0] ?? 0 };
  if (stdout === 'written\n') return { failure: 'written' };
  const volumes = numbers('volume').map(([entries = 0, files = 0]) => ({ entries, files }));
  return { volumes, pausedMs: paused && Math.round(((paused[1] ?? 0) - (paused[0] ?? 0)) * 1000) };
}

/** The scripts that print the second pass of a volume: the names to keep of the first, and the archive of the rest. */
export function secondPassScripts(
  { work }: Moment,
  index: number,
): Readonly<Record<'keep' | 'changes', ShellScript>> {
  return {
    keep: sh`${inWorkFolder(work)}
tr '\\n\\001' '\\000\\n' < ${work}/${index}.kept`,
    changes: sh`${inWorkFolder(work)}
cat ${work}/${index}.tar`,
  };
}

/** Deletes the entries of an unpacked first pass that are not on stdin, where a directory ends with `/`. */
export function keepScript({ dataFolder, path }: StreamEnd): ShellScript {
  const program = String.raw`$0 == "" { isFound = 1; next } !isFound { kept[$0]; next } $0 in kept { delete kept[$0]; next } { print }
END { for (name in kept) if (name !~ /\/$/) { print "the backup lacks " name > "/dev/stderr"; exit 1 } }`;
  return sh`${withPrograms(dataFolder)}
cd ${path} || exit 1
others=$({ cat; printf '\\000'; find . -type d -exec printf '%s/\\000' {} + -o -print0; } | tr '\\n\\000' '\\001\\n' | awk ${program}) || exit 1
printf %s "$others" | tr '\\n\\001' '\\000\\n' | xargs -0 -r rm -rf`;
}
