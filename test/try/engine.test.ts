import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parseEngine, whyUnsupported } from '../../src/try/engine.ts';
import { emptyFolder, fleet } from '../cli/run-fleet.ts';

/** Outputs of `docker version --format '{{json .}}'`, recorded and shortened. */
const podmanClient =
  '{"Client":{"APIVersion":"4.3.1","Version":"4.3.1","GoVersion":"go1.19.8","Built":0,"OsArch":"linux/amd64","Os":"linux"}}';
const podmanSocket =
  '{"Client":{"Version":"28.2.2","Os":"linux","Arch":"amd64"},"Server":{"Components":[{"Name":"Podman Engine"},{"Name":"Conmon"},{"Name":"Engine"}],"Version":"4.3.1","Os":"linux","Arch":"amd64"}}';
const dockerEngine =
  '{"Client":{"Version":"28.2.2","Os":"linux","Arch":"amd64"},"Server":{"Components":[{"Name":"Engine"},{"Name":"containerd"}],"Version":"20.10.24+dfsg1","Os":"linux","Arch":"amd64"}}';
/** Of `docker info --format '{{json .SecurityOptions}}'`. */
const rootful = '["name=seccomp,profile=default"]';
const rootless = '["name=seccomp,profile=builtin","name=rootless","name=cgroupns"]';

it.each([
  [{}, rootful, undefined],
  [{}, 'null', undefined],
  [{ version: '29.1.3', arch: 'arm64' }, rootful, undefined],
  [{ version: 'dev' }, rootful, undefined],
  [{}, rootless, 'rootless Docker'],
  [{}, '["name=seccomp,profile=builtin","name=userns"]', 'userns-remap'],
  [{ os: 'windows' }, 'null', 'windows containers'],
  [{ arch: 'riscv64' }, rootful, 'Docker on riscv64'],
  [{ version: '19.03.15' }, rootful, 'Docker 19.03.15'],
])('an engine with %j and %s is unsupported because of: %s', (differences, securityOptions, reason) => {
  const error = whyUnsupported({ ...parseEngine(dockerEngine), ...differences }, securityOptions);
  expect(error?.message).toEqual(reason && expect.stringContaining(reason));
});

it.each(['', 'nerdctl version 2.0.0', '{"Client":{"Version":"v2.0.0"},"Server":{"Components":[]}}'])(
  'a program docker that prints %j is not Docker',
  (output) => {
    expect(() => parseEngine(output)).toThrow('reports no Docker Engine');
  },
);

/** Runs `fleet try` with a program docker that is a `case` on its first argument. */
function tryWith(cases: string): {
  readonly code: number | null;
  readonly err: string;
  readonly calls: string;
  readonly hasFolder: boolean;
} {
  const cwd = emptyFolder();
  const script = `#!/bin/sh\necho "$1" >> calls\ncase $1 in ${cases} esac\n`;
  writeFileSync(join(cwd, 'docker'), script, { mode: 0o755 });
  const env = { PATH: `${cwd}:${process.env.PATH}`, DOCKER_HOST: '' };
  const { code, err } = fleet(['try', '--from', cwd, '--k3s-version', 'v1.34.1+k3s1'], { cwd, env });
  return {
    code,
    err,
    calls: readFileSync(join(cwd, 'calls'), 'utf8'),
    hasFolder: existsSync(join(cwd, 'fleet-try')),
  };
}

it.each([
  ['Podman as docker', `version) echo '${podmanClient}' ;; *) exit 125 ;;`, 'Podman'],
  ["Podman's socket", `version) echo '${podmanSocket}' ;; info) echo '${rootful}' ;;`, 'Podman'],
  [
    'Podman without its machine',
    "*) echo 'Cannot connect to Podman. Please verify' >&2; exit 125 ;;",
    'Podman',
  ],
  ['rootless Docker', `version) echo '${dockerEngine}' ;; info) echo '${rootless}' ;;`, 'rootless Docker'],
])('%s is named before anything is made', (_, cases, name) => {
  expect(tryWith(cases)).toEqual({
    code: 64,
    err: expect.stringContaining(`error[DOCKER_UNSUPPORTED] fleet try does not support ${name}`),
    calls: expect.stringMatching(/^(?:(?:version|context|ps|info)\n)+$/),
    hasFolder: false,
  });
});
