/** The container image, built from this checkout, and the example of docs/install.md, run as it is written. */

import { chmod, cp, mkdir, mkdtemp, readFile, realpath, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { version } from '../../src/core/fleet-version.ts';
import { type CommandResult, dockerClient, repositoryRoot, runCommand } from '../fleet/docker.ts';
import { nodeImage } from '../fleet/image.ts';
import { airgapFolder, defaultK3sVersion, k3sArtifacts } from '../fleet/k3s-artifacts.ts';
import { type FakeFleet, startNodes } from '../fleet/nodes.ts';
import { withVariants } from '../fleet/variants.ts';
import { PipelineLab } from '../gitops/pipelines/lab.ts';
import { git } from '../gitops/pipelines/repository.ts';
import { QueueLab } from '../queue/queue-lab.ts';
import { builtPackage } from './built-package.ts';

/** A user of this machine whom the image does not know. */
const stranger = 4321;
const image = `fleet-test-image:${process.pid}`;
const nodeLicense = 'The licence of the Node of the base image.';
let folder: string;
let nodes: FakeFleet;

async function docker(...args: string[]): Promise<CommandResult> {
  return runCommand('docker', args);
}

async function build(tag: string, context: string, ...bases: string[]): Promise<void> {
  const args = bases.flatMap((base) => ['--build-arg', base]);
  const { code, stdout, stderr } = await docker('build', '--network', 'host', ...args, '-t', tag, context);
  if (code !== 0) throw new Error(`${tag} could not be built:\n${(stdout + stderr).slice(-4000)}`);
}

/** Stands for the official image of Node: this machine's Node and npm, with what they are set up with here. */
async function nodeBase(debian: string): Promise<string> {
  const context = path.join(folder, 'node');
  await mkdir(context);
  const node = await realpath(process.execPath);
  await cp(node, path.join(context, 'node'));
  await cp(path.resolve(node, '../../lib/node_modules/npm'), path.join(context, 'npm'), { recursive: true });
  await writeFile(path.join(context, 'LICENSE'), nodeLicense);
  const given = [process.env.NODE_EXTRA_CA_CERTS, path.join(process.env.HOME ?? '', '.npmrc')];
  for (const [index, name] of ['authorities', 'npmrc'].entries())
    await writeFile(path.join(context, name), await readFile(given[index] ?? '').catch(() => ''));
  await writeFile(
    path.join(context, 'Dockerfile'),
    `FROM ${debian}
COPY node /usr/local/bin/
COPY LICENSE /usr/local/
RUN node --version || { apt-get update -q && apt-get install -y -q --no-install-recommends libatomic1; }
COPY npm /usr/local/lib/node_modules/npm
RUN ln -s ../lib/node_modules/npm/bin/npm-cli.js /usr/local/bin/npm
COPY authorities npmrc /root/
RUN mv /root/npmrc /root/.npmrc
ENV NODE_EXTRA_CA_CERTS=/root/authorities
`,
  );
  const tag = `${image}-node`;
  await build(tag, context);
  return tag;
}

/** A context whose first stage only copies the package of this checkout. Most of a whole build is `npm ci` and the bundler. */
async function contextWithPackage(): Promise<string> {
  const context = path.join(folder, 'context');
  await cp(builtPackage(folder), path.join(context, 'fleet'), { recursive: true });
  await cp(path.join(repositoryRoot, 'scripts'), path.join(context, 'scripts'), { recursive: true });
  const whole = await readFile(path.join(repositoryRoot, 'Dockerfile'), 'utf8');
  await writeFile(
    path.join(context, 'Dockerfile'),
    whole.replace(/(?<= AS build\n).*?\n\n/s, 'COPY fleet /fleet\n\n'),
  );
  return context;
}

for (const [rows, options] of withVariants(['the package of this checkout'], ['the sources']))
  describe.each(rows)('built from %s', options, (origin) => {
    const isWhole = origin === 'the sources';

    beforeAll(async () => {
      await dockerClient();
      folder = await mkdtemp(path.join(tmpdir(), 'fleet-image-'));
      const started = startNodes({ servers: 1 });
      const debian = await nodeImage('plain');
      await build(
        image,
        isWhole ? repositoryRoot : await contextWithPackage(),
        `NODE=${await nodeBase(debian)}`,
        `DEBIAN=${debian}`,
      );
      nodes = await started;
    });

    afterAll(async () => {
      await nodes?.stop();
      await docker('rmi', '--force', image, `${image}-node`);
      await rm(folder, { recursive: true, force: true });
    });

    test('the example of the docs makes a cluster, and a plan has nothing left to do', async () => {
      const home = path.join(folder, 'home');
      const clusters = path.join(home, 'clusters');
      await mkdir(path.join(home, '.ssh'), { recursive: true });
      await cp(nodes.key, path.join(home, '.ssh', 'id_ed25519'));
      await cp(nodes.knownHostsFile, path.join(home, '.ssh', 'known_hosts'));
      const k3s = await airgapFolder(await k3sArtifacts(), defaultK3sVersion);
      await cp(k3s, path.join(clusters, 'k3s'), { recursive: true });
      const own = {
        ansible_ssh_private_key_file: null,
        ansible_ssh_common_args: null,
        airgap_dir: '/work/k3s',
      };
      await writeFile(path.join(clusters, 'inventory.yml'), nodes.inventoryText(own));
      await runCommand('chown', ['-R', `${stranger}:${stranger}`, home]);
      await chmod(folder, 0o755);

      const docs = await readFile(path.join(repositoryRoot, 'docs', 'install.md'), 'utf8');
      const [, example = ''] = /## Container image.*?```sh\n(.*?)```/s.exec(docs) ?? [];
      expect(example).toContain('docker run');
      // Containers reach each other only on a network that they share.
      const here = example.replace('docker run', `docker run --network ${nodes.network.name}`);
      const script = here.replace(' fleet "$@"', ` ${image} "$@"`);
      const socket = (process.env.DOCKER_HOST ?? '').replace('unix://', '');
      const as = [`--reuid=${stranger}`, `--regid=${stranger}`, `--groups=${(await stat(socket)).gid}`];
      const run = (commands: string) =>
        runCommand('setpriv', [...as, 'sh', '-euc', commands], {
          cwd: clusters,
          env: { ...process.env, HOME: home },
        });

      const up = await run(script);
      expect(up, up.stdout + up.stderr).toMatchObject({ code: 0 });
      expect(await run(script.replace('up --yes', 'plan'))).toMatchObject({ code: 0 });

      const kubeconfig = path.join(home, '.kube', 'config');
      const { clusters: known } = parse(await readFile(kubeconfig, 'utf8'));
      expect(known[0].cluster.server).toContain(nodes.servers[0]?.address);
      for (const written of [kubeconfig, path.join(clusters, '.fleet', 'journal')])
        expect((await stat(written)).uid).toBe(stranger);
    });

    test.runIf(isWhole)('the commands of a pipeline run in it', async () => {
      const clusters = path.join(folder, 'home', 'clusters');
      const inventory = parse(await readFile(path.join(clusters, 'inventory.yml'), 'utf8'));
      inventory.k3s_cluster.vars.airgap_dir = path.join(clusters, 'k3s');
      await using lab = await PipelineLab.start('gitlab', {
        files: {
          'clusters/lab.yml': stringify(inventory),
          known_hosts: await readFile(nodes.knownHostsFile, 'utf8'),
        },
        sshKey: await readFile(nodes.key, 'utf8'),
        env: { DOCKER_HOST: process.env.DOCKER_HOST },
        programs: {
          // Every job is a script for bash: it gets that of a container.
          bash: `#!/bin/sh
variables=$(env | sed -n -E 's/^(HOME|CI_[A-Z0-9_]*|FLEET_[A-Z_]*)=.*/--env \\1/p')
exec docker run --rm --network host --user root --volume '${tmpdir()}:${tmpdir()}' --workdir "$PWD" \\
  --env "PATH=\${0%/*}:/usr/local/bin:/usr/bin:/bin" $variables ${image} /bin/bash "$@"
`,
          // The image has what they install.
          npm: '#!/bin/sh\n',
          'apt-get': '#!/bin/sh\n',
        },
      });
      const night = await lab.night();
      expect(night, night?.log).toMatchObject({ outcome: 'success' });
      expect(await git(lab.repository.bare, 'for-each-ref')).toContain('refs/fleet/drift');
    });

    test.runIf(isWhole)('the worker of the Compose file in the docs checks the cluster', async () => {
      const docs = await readFile(path.join(repositoryRoot, 'docs', 'many-clusters.md'), 'utf8');
      const { services, configs } = parse(/## Workers.*?```yaml\n(.*?)```/s.exec(docs)?.[1] ?? '');
      const withPassword = (text: string): string => text.replace(/\$\{REDIS_PASSWORD:\?}/, 'f00d');
      const home = path.join(folder, 'home');
      const { gateway, name: network } = nodes.network;
      await using lab = await QueueLab.start(
        {
          'clusters/lab.yml': await readFile(path.join(home, 'clusters', 'inventory.yml'), 'utf8'),
          '.gitignore': 'k3s\n',
        },
        () => [`bind 127.0.0.1 ${gateway}`, withPassword(configs['redis.conf'].content)],
      );
      const clone = await lab.newClone();
      await cp(path.join(home, 'clusters', 'k3s'), path.join(clone, 'k3s'), { recursive: true });
      await runCommand('chown', ['-R', `${stranger}:${stranger}`, clone]);
      const { command, environment, volumes } = services.worker;
      const mounts = [...volumes, `${lab.repository.bare}:${lab.repository.bare}:ro`].flatMap(
        (volume: string) => ['--volume', volume.replace(/^\./, clone).replace(/^~/, home)],
      );
      const env = {
        DOCKER_HOST: process.env.DOCKER_HOST,
        FLEET_QUEUE: withPassword(environment.FLEET_QUEUE).replace(
          /@redis$/,
          `@${gateway}:${lab.redis.port}`,
        ),
      };
      const flags = [
        '--rm',
        '--network',
        network,
        '--user',
        `${stranger}:${stranger}`,
        '--env',
        'FLEET_QUEUE',
      ];
      const worker = lab.start(command.split(' '), {
        program: ['docker', 'run', ...flags, ...mounts, image],
        env,
      });
      try {
        await worker.untilSaid(/^Worker .* takes /m);
        const plan = await lab.run(['plan', '--all']);
        expect(plan, plan.stderr).toMatchObject({
          code: 0,
          stdout: expect.stringMatching(/lab +no changes/),
        });
      } finally {
        worker.kill('SIGTERM');
        expect(await worker.ended).toMatchObject({ code: 0 });
      }
    });

    test('a pipeline gets a shell, in which ssh-keygen and git work for any user', async () => {
      const job = `ssh-keygen -q -t ed25519 -N '' -f ~/key && ssh-keygen -y -f ~/key > /dev/null
    git -C /work rev-parse --is-inside-work-tree && curl --version > /dev/null && jq --version > /dev/null && fleet --version`;
      await runCommand('git', ['init', '--quiet', path.join(folder, 'repository')]);
      const mount = ['--volume', `${path.join(folder, 'repository')}:/work`];
      for (const user of ['0', '1000', String(stranger), '501:20'])
        for (const shell of ['sh', 'bash'])
          expect(
            await docker('run', '--rm', '--user', user, ...mount, image, shell, '-ec', job),
          ).toMatchObject({
            code: 0,
            stdout: `true\n${version}\n`,
          });
    });

    test.runIf(isWhole)('the licences and the bill of materials include its Node', async () => {
      const { stdout: text } = await docker('run', '--rm', image, 'licenses');
      expect(text).toContain(`\nNode.js ${process.versions.node} (MIT)\n`);
      expect(text).toContain(nodeLicense);
      expect(text).toMatch(/^ssh2 \S+ \(MIT\)$/m);
      const { components } = JSON.parse(
        (await docker('run', '--rm', image, 'licenses', '-o', 'json')).stdout,
      );
      expect(components).toContainEqual(
        expect.objectContaining({ name: 'node', version: process.versions.node }),
      );
    });

    test('a user who cannot get a name is told which ones can', async () => {
      for (const options of [
        ['--user', '113'],
        ['--user', String(stranger), '--read-only'],
      ])
        expect(await docker('run', '--rm', ...options, image, '--version')).toMatchObject({
          code: 64,
          stderr: expect.stringContaining('Choose a user from 500 on'),
        });
    });
  });
