import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { quote } from '../../../src/core/shell.ts';
import type { Action } from '../../../src/engine/action.ts';
import { type K3sPlaces, type K3sTraces, k3sTraces } from '../../../src/k3s/facts/traces.ts';

/**
 * A host that exists for one script: an empty root in memory with this machine's programs, read-only, and with mounts, processes and a
 * network of its own. It needs root.
 */
const enter = `set -e; mount -t tmpfs none /mnt; cd /mnt
mkdir -p usr etc/alternatives etc/systemd/system proc dev tmp run/systemd/system var/lib var/log mnt srv busybox
for name in bin sbin lib lib64; do ln -s usr/$name $name; done
for path in usr etc/alternatives; do mount --bind -o ro /$path $path; done
mount -t tmpfs none usr/local; mkdir usr/local/bin usr/local/sbin
mount -t proc none proc; touch dev/null; mount --bind /dev/null dev/null; echo root:x:0:0::/:/bin/sh > etc/passwd; echo root:x:0: > etc/group
ln -s /bin/true usr/local/sbin/systemctl; cat > tmp/test
exec chroot . sh /tmp/test`;

/** From here on all small programs, and the shell of `script`, are those of BusyBox. */
export const useBusybox = 'busybox --install -s /busybox; PATH=/usr/local/sbin:/usr/local/bin:/busybox:$PATH';

/** Runs a script that must succeed, and returns its output. */
export function onScratchHost(text: string): string {
  const { status, stdout, stderr } = spawnSync(
    'unshare',
    ['--mount', '--net', '--pid', '--fork', '--propagation', 'private', 'sh', '-c', enter],
    {
      input: `set -e\n${text}`,
      encoding: 'utf8',
      env: { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin', LC_ALL: 'C' },
    },
  );
  if (status !== 0) throw new Error(`exit status ${status}: ${stderr.slice(-2000)}`);
  return stdout;
}

/** A script in a shell of its own, as a host runs it. */
export function script(text: string): string {
  return `sh -c ${quote(text)}`;
}

export function scriptsOf(actions: readonly Action[]): string {
  return actions.flatMap((action) => (action.kind === 'run' ? [script(action.script.text)] : [])).join('\n');
}

const real = join(process.env.FLEET_TEST_K3S_DIR ?? '/nonexistent', 'install.sh');
const installScript = readFileSync(
  existsSync(real) ? real : join(import.meta.dirname, '../../fleet/k3s/install.sh'),
  'utf8',
);

/** Has the install script write the unit, the links and the scripts that remove k3s. */
export const install = `printf '#!/bin/sh\\necho k3s version v1.33.4+k3s1\\n' > /usr/local/bin/k3s; chmod +x /usr/local/bin/k3s
INSTALL_K3S_SKIP_DOWNLOAD=true INSTALL_K3S_SKIP_START=true INSTALL_K3S_SYMLINK=force K3S_TOKEN=SECRET ${script(installScript)} >&2`;

/** The script that prints the traces of k3s after a line `TRACES`, and its parser. */
export function tracesQuery(places: K3sPlaces): {
  readonly text: string;
  readonly parse: (stdout: string) => K3sTraces;
} {
  const fact = k3sTraces(places);
  return {
    text: `echo TRACES; ${script(fact.sh.text)}`,
    parse: (stdout) => fact.parse({ code: 0, stdout: stdout.split('TRACES\n')[1] ?? '', stderr: '' }),
  };
}
