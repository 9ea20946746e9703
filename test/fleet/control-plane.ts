/** Kubernetes' own API server, scheduler and controller manager with etcd, from conda-forge. There are no kubelets. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { retry } from '../../src/core/retry.ts';
import { freePort } from '../ssh/sshd.ts';
import { untilEnded } from './awaited.ts';
import { condaEnvironment } from './conda-forge.ts';
import { provideProgram } from './machine.ts';

const version = process.env.FLEET_TEST_KUBERNETES ?? '1.34';

export const { needs: controlPlaneNeeds, provide: provideKubernetes } = condaEnvironment(
  `kubernetes-${version}`,
  [`kubernetes-server=${version}`, `kubernetes-client=${version}`, 'etcd'],
);

// biome-ignore lint/suspicious/noExplicitAny: objects of any kind, as the API sends them.
export type ApiObject = any;

export class ControlPlane {
  readonly #programs: ChildProcess[] = [];
  readonly #agent = new Agent({ keepAlive: true, rejectUnauthorized: false });
  readonly #token = randomUUID();

  private constructor(
    private readonly folder: string,
    private readonly server: string,
  ) {}

  /** @param address of this machine: loopback, or the gateway of a network that the test has made */
  static async start(address: string): Promise<ControlPlane> {
    const bin = await provideKubernetes();
    const port = await freePort();
    const plane = new ControlPlane(
      await mkdtemp(path.join(tmpdir(), 'fleet-kubernetes-')),
      `https://${address}:${port}`,
    );
    await plane.#start(bin, address, port).catch(async (error) => {
      const log = await readFile(path.join(plane.folder, 'log'), 'utf8');
      await plane.stop();
      throw new Error(`the control plane did not start: ${error}\n${log.slice(-3000)}`);
    });
    return plane;
  }

  async #start(bin: string, address: string, port: number): Promise<void> {
    await provideProgram('openssl', 'openssl', 'Node makes keys, but no certificates');
    // One certificate is that of the server, that of the user `audited`, and the authority of both.
    const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out tls.crt
      -subj /O=system:masters/CN=audited -addext subjectAltName=IP:${address}`;
    execFileSync('openssl', request.split(/\s+/), { cwd: this.folder, stdio: 'pipe' });
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const files = {
      key: privateKey.export({ type: 'sec1', format: 'pem' }),
      tokens: `${this.#token},admin,admin,system:masters\n`,
      kubeconfig: this.kubeconfig('admin'),
      policy: JSON.stringify({
        apiVersion: 'audit.k8s.io/v1',
        kind: 'Policy',
        omitStages: ['ResponseStarted', 'ResponseComplete'],
        rules: [{ level: 'Metadata', users: ['audited'] }],
      }),
    };
    for (const [name, content] of Object.entries(files))
      await writeFile(path.join(this.folder, name), content);
    const run = (program: string, flags: string): void => {
      const log = openSync(path.join(this.folder, 'log'), 'a');
      // The programs end with this process, however that ends.
      const words = ['--pdeathsig', 'KILL', path.join(bin, program), ...flags.split(/\s+/)];
      this.#programs.push(spawn('setpriv', words, { cwd: this.folder, stdio: ['ignore', log, log] }));
      closeSync(log);
    };
    const etcd = `http://127.0.0.1:${await freePort()}`;
    run(
      'etcd',
      `--listen-client-urls=${etcd} --advertise-client-urls=${etcd} --listen-peer-urls=http://127.0.0.1:0 --unsafe-no-fsync`,
    );
    run(
      'kube-apiserver',
      `--etcd-servers=${etcd} --bind-address=${address} --advertise-address=${address} --secure-port=${port}
      --tls-cert-file=tls.crt --tls-private-key-file=tls.key --client-ca-file=tls.crt
      --endpoint-reconciler-type=none --service-cluster-ip-range=10.43.0.0/16 --token-auth-file=tokens
      --service-account-key-file=key --service-account-signing-key-file=key --service-account-issuer=https://kubernetes.invalid
      --disable-admission-plugins=ServiceAccount,TaintNodesByCondition,StorageObjectInUseProtection
      --audit-policy-file=policy --audit-log-path=audit`,
    );
    const deadline = Date.now() + 300_000;
    await retry(
      () => this.send('GET', '/api/v1/namespaces/default'),
      (error) => {
        if (Date.now() > deadline || this.#programs.some(({ exitCode }) => exitCode !== null)) throw error;
        return 300;
      },
    );
    const common = '--kubeconfig=kubeconfig --leader-elect=false --secure-port=0';
    run('kube-scheduler', common);
    run(
      'kube-controller-manager',
      `${common} --controllers=deployment,replicaset,statefulset,daemonset,job,disruption,garbagecollector,persistentvolume-binder,resourcequota`,
    );
  }

  /** The requests of the user `audited` are recorded. */
  kubeconfig(user: 'admin' | 'audited'): string {
    const [certificate, key] = ['crt', 'key'].map((type) =>
      readFileSync(path.join(this.folder, `tls.${type}`), 'base64'),
    );
    const login =
      user === 'admin'
        ? { token: this.#token }
        : { 'client-certificate-data': certificate, 'client-key-data': key };
    return JSON.stringify({
      apiVersion: 'v1',
      kind: 'Config',
      'current-context': 'test',
      contexts: [{ name: 'test', context: { cluster: 'test', user } }],
      clusters: [
        { name: 'test', cluster: { server: this.server, 'certificate-authority-data': certificate } },
      ],
      users: [{ name: user, user: login }],
    });
  }

  /** The path of each request so far. */
  async auditedRequests(): Promise<readonly string[]> {
    const log = await readFile(path.join(this.folder, 'audit'), 'utf8');
    return log.split('\n').flatMap((line) => (line === '' ? [] : JSON.parse(line).requestURI));
  }

  /** PATCH sends a merge patch. @throws an Error with `status` unless the request succeeds */
  async send(method: string, url: string, body?: object): Promise<ApiObject> {
    const response = await this.#open(method, url, body);
    const answer = await text(response);
    const status = response.statusCode ?? 0;
    if (status >= 300) throw Object.assign(new Error(`${method} ${url}: ${answer}`), { status });
    return JSON.parse(answer);
  }

  /** Reports every object of a collection, and then every change, until the control plane stops. */
  async watch(url: string, onEvent: (type: string, object: ApiObject) => void): Promise<void> {
    const input = await this.#open('GET', `${url}?watch=1&resourceVersion=0&timeoutSeconds=86400`);
    createInterface({ input })
      .on('line', (line) => {
        const { type, object } = JSON.parse(line);
        onEvent(type, object);
      })
      .on('error', () => {});
  }

  #open(method: string, url: string, body?: object): Promise<IncomingMessage> {
    const data = body === undefined ? '' : JSON.stringify(body);
    const headers = {
      authorization: `Bearer ${this.#token}`,
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
      'content-length': Buffer.byteLength(data),
    };
    return new Promise((resolve, reject) => {
      request(new URL(url, this.server), { method, headers, agent: this.#agent }, resolve)
        .on('error', reject)
        .end(data);
    });
  }

  async stop(): Promise<void> {
    this.#agent.destroy();
    for (const program of this.#programs) program.kill('SIGKILL');
    await Promise.all(this.#programs.map(untilEnded));
    await rm(this.folder, { recursive: true, force: true });
  }
}
