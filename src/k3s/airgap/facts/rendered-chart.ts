import { devNull } from 'node:os';
import { join } from 'node:path';
import { cacheFolder } from '../../../core/cache-folder.ts';
import { runProgram } from '../../../core/local-program.ts';
import { withSecretsRevealed } from '../../../core/secrets/secret.ts';
import { slowHostAdvice } from '../../../core/timeout-factor.ts';
import { jsonText } from '../../../core/whole-number.ts';

const renderTimeoutMs = 60_000;

/** The input of `helm template`. */
export interface Rendering {
  /** An archive or a directory. */
  readonly path: string;
  readonly name: string;
  readonly namespace: string;
  /** May hold Secrets. */
  readonly values: Readonly<Record<string, unknown>>;
  /** The k3s version, passed as `--kube-version`. */
  readonly release: string | undefined;
}

/**
 * The manifests of a chart as Helm would install them, as YAML with secrets in it. Helm reaches no cluster for this, and its settings
 * and plugins on this machine are not used.
 * @throws Error with Helm's reason
 */
export async function renderedChart(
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
  const { stdout, stderr, failure } = await runProgram(helm, args, {
    timeoutMs: renderTimeoutMs,
    input: jsonText(withSecretsRevealed(values)),
    env: {
      PATH: process.env.PATH,
      HOME: process.env.HOME,
      HELM_CONFIG_HOME: own,
      HELM_CACHE_HOME: own,
      HELM_DATA_HOME: own,
      KUBECONFIG: devNull,
    },
  });
  if (failure === undefined) return stdout;
  if (failure.kind === 'timeout') throw new Error(`helm template ${failure.reason}. ${slowHostAdvice}`);
  throw new Error(failure.exitCode === undefined ? `${helm}: ${failure.reason}` : reasonIn(stderr));
}

/** Helm's error without its advice and warnings. */
function reasonIn(stderr: string): string {
  const lines = stderr.split('\n').filter((line) => line.trim() !== '');
  const from = lines.findIndex((line) => line.startsWith('Error: '));
  const error = lines
    .slice(Math.max(0, from), Math.max(0, from) + 3)
    .filter((line) => !line.startsWith('Use --debug'));
  return error.join(' ').replace(/^Error: /, '') || 'helm template failed without a reason';
}
