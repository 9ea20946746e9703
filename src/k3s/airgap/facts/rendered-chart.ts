import { spawn } from 'node:child_process';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { cacheFolder } from '../../../core/cache-folder.ts';
import { withSecretsRevealed } from '../../../core/secret.ts';
import { whyFailed } from '../../../core/system-failure.ts';
import { scaled, slowHostAdvice } from '../../../core/timeout-factor.ts';
import { jsonText } from '../../../core/whole-number.ts';

const longestMs = scaled(60_000);

/** What Helm needs to write the manifests of a chart. */
export interface Rendering {
  /** An archive or a folder. */
  readonly path: string;
  readonly name: string;
  readonly namespace: string;
  /** May hold Secrets. */
  readonly values: Readonly<Record<string, unknown>>;
  /** The release of k3s, which charts may ask for. */
  readonly release: string | undefined;
}

/**
 * The manifests of a chart as Helm would install them, as YAML with secrets in it. Helm reaches no cluster for this, and its settings
 * and plugins on this machine are not used.
 * @throws Error with Helm's reason
 */
export function renderedChart(
  helm: string,
  { path, name, namespace, values, release }: Rendering,
): Promise<string> {
  const own = join(cacheFolder(), 'helm');
  const version = release === undefined ? [] : ['--kube-version', release];
  const args = [
    'template',
    name,
    path,
    '--namespace',
    namespace,
    '--skip-tests',
    ...version,
    '--values',
    '-',
  ];
  return new Promise((resolve, reject) => {
    const child = spawn(helm, args, {
      stdio: 'pipe',
      timeout: longestMs,
      env: {
        PATH: process.env.PATH,
        HOME: process.env.HOME,
        HELM_CONFIG_HOME: own,
        HELM_CACHE_HOME: own,
        HELM_DATA_HOME: own,
        KUBECONFIG: devNull,
      },
    });
    const [out, said]: [Buffer[], Buffer[]] = [[], []];
    child.stdout.on('data', (piece: Buffer) => out.push(piece));
    child.stderr.on('data', (piece: Buffer) => said.push(piece));
    child.once('error', (error) => reject(new Error(`${helm}: ${whyFailed(error)}`)));
    child.once('close', (code, signal) => {
      if (code === 0) resolve(Buffer.concat(out).toString('utf8'));
      else if (signal !== null)
        reject(new Error(`helm template did not end within ${longestMs / 1000} s. ${slowHostAdvice}`));
      else reject(new Error(reasonIn(Buffer.concat(said).toString('utf8'))));
    });
    // Helm does not read the values if the chart is wrong.
    child.stdin.on('error', () => {});
    child.stdin.end(jsonText(withSecretsRevealed(values)));
  });
}

/** Helm's error without its advice and warnings. */
function reasonIn(said: string): string {
  const lines = said.split('\n').filter((line) => line.trim() !== '');
  const from = lines.findIndex((line) => line.startsWith('Error: '));
  const error = lines
    .slice(Math.max(0, from), Math.max(0, from) + 3)
    .filter((line) => !line.startsWith('Use --debug'));
  return error.join(' ').replace(/^Error: /, '') || 'helm template failed without a reason';
}
