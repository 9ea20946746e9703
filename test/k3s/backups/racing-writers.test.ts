import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { TarError } from '../../../src/core/archives/tar.ts';
import { copyMoment, type PartName } from '../../../src/k3s/backups/copy-moment.ts';
import { VolumeCheck } from '../../../src/k3s/backups/volume-check.ts';
import {
  describeVolume,
  gnuVersions,
  type LocalNode,
  lacksTars,
  localNode,
  type Tar,
  unpack,
  unpackByHand,
} from './local-node.ts';

/** Whatever a writer does during the copy, each archive that is accepted unpacks to the volume as it was when the writer was frozen. */

const soak = Number(process.env.FLEET_SOAK ?? 0);
const seed = Number(process.env.FLEET_SEED ?? 127);

/** Runs the operations on stdin, once or for ever. Most of them fail some of the time, which is as good. */
const writer = String.raw`use File::Path 'remove_tree';
my $count = 0;
sub put { my ($path, $mode, $at, $bytes) = @_; return if -l $path; open(my $f, $mode, $path) or return;
  sysseek($f, $at, 0) if $at; syswrite($f, chr(33 + $count++ % 90) x $bytes); $f }
my %does = (
  append => sub { put($_[0], '>>', 0, 7) for 1 .. 1 + $_[2] % 40 },
  write => sub { put($_[0], '+<', $_[2], 100) },
  create => sub { put($_[0], '>', 0, $_[2] % 9000) },
  holes => sub { put($_[0], '>>', 0, 0); put($_[0], '+<', $_ * 16384, 4096) for 1 .. 40 },
  truncate => sub { -l $_[0] or truncate($_[0], $_[2]) },
  punch => sub { my $f = put($_[0], '+<', 0, 0) or return; syscall(${process.arch === 'x64' ? 285 : 47}, fileno($f), 3, 0 + $_[2], 20000) },
  rename => sub { rename($_[0], $_[1]) },
  swap => sub { rename('a', 'away') and rename('b', 'a') and rename('away', 'b') },
  link => sub { unlink($_[1]); link($_[0], $_[1]) },
  symlink => sub { unlink($_[0]); symlink('nowhere', $_[0]) },
  mkdir => sub { unlink($_[0]); mkdir($_[0]); put("$_[0]/in", '>', 0, 10) },
  delete => sub { remove_tree($_[0], { error => \my $errors }) },
);
my @all = map { chomp; s/NEWLINE/\n/g; [split /\t/] } <STDIN>;
$| = 1;
do { for (@all) { my ($name, @rest) = @$_; $does{$name}->(@rest); select(undef, undef, undef, 0.0002) if @ARGV } print "\n" unless $round++ } while @ARGV;`;

const pathsFor = (tar: Tar) =>
  ['.', 'a', 'b', 'a/sub'].flatMap((directory) =>
    // The second pass of BusyBox takes no newline in a name.
    ['one', 'twö', tar === 'BusyBox' ? 'three' : 'newNEWLINEline'].map((name) => `${directory}/${name}`),
  );

const kinds =
  'append append append holes holes truncate truncate write create punch rename swap link symlink mkdir delete';

const operationsFor = (tar: Tar) => {
  const path = fc.constantFrom(...pathsFor(tar));
  const operation = fc.tuple(fc.constantFrom(...kinds.split(' ')), path, path, fc.nat(700_000));
  return fc.array(operation, { minLength: 4, maxLength: 30, size: 'max' });
};

const linesOf = (operations: readonly unknown[][]) => operations.map((one) => `${one.join('\t')}\n`).join('');

/** No writer touches `still`, nor the twins, which differ only in their content and their directory. */
function makeVolume(tar: Tar): string {
  // In memory, because each copy flushes its file system, with all that other tests have written.
  const parent = mkdtempSync('/dev/shm/fleet-test-');
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const cwd = join(parent, 'pvc-1');
  mkdirSync(cwd);
  const script = `mkdir -p a/sub b/sub still; echo AAA > a/twin; echo BBB > b/twin; touch -r a/twin b/twin; chmod 600 a/twin b/twin
echo rows > still/table; ln still/table a/hard; truncate -s ${tar === 'BusyBox' ? '1M' : '64M'} still/holes; echo end >> still/holes`;
  execFileSync('sh', ['-c', script], { cwd });
  const input = linesOf(pathsFor(tar).map((path, at) => [at % 2 ? 'holes' : 'create', path, '', 5000]));
  execFileSync('perl', ['-e', writer], { cwd, input });
  return cwd;
}

async function copy(node: LocalNode, path: string) {
  const parts: Record<PartName, Buffer | undefined> = {
    archive: undefined,
    keep: undefined,
    changes: undefined,
  };
  const copied = await copyMoment({
    ...node,
    paths: [path],
    store: async (_index, name, chunks) => {
      parts[name] = await buffer(chunks);
      return { name, sizeBytes: 0, sha256: '' };
    },
    onMember: () => {},
    pause: async () => ({ pods: [], limitS: 60, reserveBytes: 0 }),
    errorOf: ({ stderr }) => new Error(stderr),
  });
  if ('failure' in copied) throw new Error(copied.failure);
  return { parts, copied };
}

async function expectRestorable(tar: Tar, path: string, { parts, copied }: Awaited<ReturnType<typeof copy>>) {
  const isGnu = tar !== 'BusyBox';
  const frozen = describeVolume(path, isGnu);
  for (const other of isGnu ? gnuVersions : [tar]) {
    const node = await localNode(other);
    const restored = await unpack(node, parts);
    expect(describeVolume(restored, isGnu), other).toEqual(frozen);
    if (!isGnu) continue;
    expect(statSync(join(restored, 'still/holes')).blocks).toBeLessThan(100);
    expect(describeVolume(unpackByHand(node, parts), isGnu), `${other}, by hand`).toEqual(frozen);
  }
  expect(parts.archive?.length).toBeLessThan(32e6);
  // `verify` agrees, and has nothing to repair.
  const check = new VolumeCheck();
  for (const name of ['archive', 'keep', 'changes'] as const) {
    const bytes = parts[name];
    if (bytes) expect((await buffer(check[name](Readable.from([bytes])))).equals(bytes)).toBe(true);
  }
  check.finish(copied.volumes[0] ?? { entries: 0, files: 0 });
  expect(readdirSync(join(path, '..'))).toEqual(['pvc-1']);
}

describe.skipIf(lacksTars()).each<Tar>([...gnuVersions, 'BusyBox'])('a copy by %s', (tar) => {
  test('unpacks to the frozen moment, whatever writers do', { timeout: soak ? 0 : 300_000 }, async () => {
    const node = await localNode(tar);
    const numRuns = soak || (tar === 'BusyBox' ? 4 : 8);
    let accepted = 0;
    const property = fc.asyncProperty(operationsFor(tar), async (operations) => {
      const path = makeVolume(tar);
      const child = spawn('perl', ['-e', writer, 'for ever'], {
        cwd: path,
        stdio: ['pipe', 'pipe', 'inherit'],
      });
      try {
        // The first operation makes sure of a second pass.
        child.stdin.end(linesOf([['append', 'log', '', 0], ...operations]));
        await once(child.stdout, 'data');
        // In place of the freezer of its cgroup.
        const freeze = `kill -STOP ${child.pid}; until grep -q '^State:.T' /proc/${child.pid}/status; do :; done`;
        node.shim('setsid', `${freeze}; exec "$real" "$@"`);
        // As in a save, a spoilt archive is copied again.
        for (let attempts = 3; attempts > 0; attempts -= 1) {
          const result = await copy(node, path).catch((error) => {
            if (!(error instanceof TarError)) throw error;
          });
          if (result === undefined) continue;
          accepted += 1;
          return await expectRestorable(tar, path, result);
        }
      } finally {
        child.kill('SIGKILL');
        await once(child, 'close');
        rmSync(path, { recursive: true });
      }
    });
    await fc.assert(property, { seed, numRuns, endOnFailure: true });
    expect(accepted).toBeGreaterThanOrEqual(tar === 'BusyBox' ? 1 : numRuns);
  });

  test('is not deceived by two directories that have each other’s name only while tar runs', async () => {
    const [node, path] = [await localNode(tar), makeVolume(tar)];
    const swap = 'mv a away; mv b a; mv away b';
    node.shim(
      'tar',
      `case $* in *--no-recursion*) exec "$real" "$@" ;; esac; ${swap}; "$real" "$@"; ${swap}`,
    );
    await expectRestorable(tar, path, await copy(node, path));
  });

  test('has only the changed files in its second pass', async () => {
    const [node, path] = [await localNode(tar), makeVolume(tar)];
    node.shim(
      'tar',
      'case $* in *--no-recursion*) exec "$real" "$@" ;; esac; "$real" "$@"; echo 1 > log; echo 1 > a/log',
    );
    const { parts } = await copy(node, path);
    expect(
      execFileSync('tar', ['-t'], { input: parts.changes, encoding: 'utf8' }).split('\n').sort(),
    ).toEqual(['', './', './a/', './a/log', './log']);
  });

  test.each([
    ['ends early', '"$real" "$@" | head -c 20480', 'it ends too early'],
    ['has a spoilt header', '"$real" "$@" | sed s/twin/twim/', /header|entries/],
    [
      'lacks files',
      'exec "$real" -c -f - --no-recursion .',
      /it has \d+ entries, which are not the \d+ of the volume/,
    ],
  ])('is refused if it %s, although tar reports success', async (_name, script, reason) => {
    const [node, path] = [await localNode(tar), makeVolume(tar)];
    node.shim('tar', script);
    await expect(copy(node, path)).rejects.toThrow(reason);
  });
});

describe.skipIf(lacksTars())('a copy', () => {
  const tar = 'GNU tar 1.34';

  test('judges the messages of tar by whatever name it was started', async () => {
    const [node, path] = [await localNode(tar), makeVolume(tar)];
    node.shim('tar', '"$real" "$@"; echo "/bin/gtar: ./one: file changed as we read it" >&2; exit 1');
    await expectRestorable(tar, path, await copy(node, path));
    node.shim(
      'tar',
      '"$real" "$@"; echo "/bin/gtar: ./one: Read error at byte 0: Input/output error" >&2; exit 2',
    );
    await expect(copy(node, path)).rejects.toThrow('Input/output error');
  });
});
