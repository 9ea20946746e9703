import { sha256Of } from '../../../ansible/facts/file.ts';
import {
  anything,
  flag,
  type Given,
  linkTarget,
  path,
  secretText,
  text,
} from '../../../ansible/steps/arguments.ts';
import { run } from '../../../ansible/steps/run-action.ts';
import { isDict } from '../../../core/dict.ts';
import { jsonOf, reveal, Secret } from '../../../core/secrets/secret.ts';
import { lines, type ShellScript, sh } from '../../../core/shell.ts';
import type { Run } from '../../../engine/action.ts';
import { exportsOf } from '../../../engine/actions/action-script.ts';
import type { DangerSubject } from '../../../engine/danger.ts';
import type { Fact } from '../../../engine/fact.ts';
import { type HostView, type Refuse, refuse } from '../../../engine/step.ts';
import type { Answer } from '../../../ssh/connection.ts';

/** The arguments that all steps for Helm share. */
export const helmArguments = {
  binary_path: linkTarget('The program on the host. Default: helm in PATH or /usr/local/bin.'),
  kubeconfig: anything(
    'A path on the host, or the content as a map. Default: K8S_AUTH_KUBECONFIG or KUBECONFIG of `environment`, else ~/.kube/config.',
    { aliases: ['kubeconfig_path'] },
  ),
  context: text('The context in the kubeconfig.', { aliases: ['kube_context'] }),
  host: text('The URL of the API server.'),
  api_key: secretText('The token for the API server.'),
  ca_cert: path('The CA certificate of the API server.', { aliases: ['ssl_ca_cert'] }),
  validate_certs: flag("Whether the API server's certificate is verified. Default true.", {
    aliases: ['verify_ssl'],
  }),
};

type HelmArguments = Given<typeof helmArguments>;

/** The Helm of a host, with the settings of one task. */
export class HelmCommand {
  /** Sets `$helm` and its environment. Facts need the task's `environment` too, because it may select the cluster. */
  readonly #setup: ShellScript;
  readonly #program: string;

  constructor(args: HelmArguments, host: HostView) {
    const environment = host.environment?.() ?? {};
    const settings = Object.entries({
      HELM_KUBECONTEXT: args.context ?? environment.K8S_AUTH_CONTEXT,
      HELM_KUBEAPISERVER: args.host ?? environment.K8S_AUTH_HOST,
      HELM_KUBETOKEN: args.api_key ?? environment.K8S_AUTH_API_KEY,
      HELM_KUBECAFILE: args.ca_cert ?? environment.K8S_AUTH_SSL_CA_CERT,
      HELM_KUBEINSECURE_SKIP_TLS_VERIFY: args.validate_certs === false ? 'true' : undefined,
    }).flatMap(([name, value]) => (value === undefined ? [] : [[name, reveal(value)] as const]));
    this.#program = args.binary_path ?? 'helm';
    this.#setup = lines(
      ...exportsOf({ ...environment, ...Object.fromEntries(settings) }),
      kubeconfigScript(args.kubeconfig ?? environment.K8S_AUTH_KUBECONFIG),
      // The secure_path of sudo on RHEL lacks the directory into which Helm's script installs it.
      sh`PATH=$PATH:/usr/local/bin; helm=${this.#program}`,
    );
  }

  /** @param family of the key; the rest is a digest, because the script may hold secrets */
  fact<Value>(family: string, query: ShellScript, parse: (answer: Answer) => Value): Fact<Value> {
    const script = lines(this.#setup, query);
    return { key: `${family} ${sha256Of(script.text)}`, sh: script, parse };
  }

  /** @param removes the release, repository or plugin that the script removes */
  action(what: string, script: ShellScript, removes?: DangerSubject): Run {
    const action = run(what, lines(this.#setup, script));
    return removes === undefined
      ? { ...action, danger: 'none' }
      : { ...action, danger: 'removes', subject: removes };
  }

  /** The keys `command`, `stdout` and `stderr` of a result. */
  result(words: readonly string[] = [], answer?: Answer): Readonly<Record<string, string>> {
    const { stdout = '', stderr = '' } = answer ?? {};
    return { command: sh`${[this.#program, ...words]}`.text, stdout, stderr };
  }
}

function kubeconfigScript(kubeconfig: unknown): ShellScript {
  if (kubeconfig === undefined || kubeconfig === '') return sh``;
  if (isDict(kubeconfig))
    return sh`KUBECONFIG=$(mktemp) || exit
export KUBECONFIG
trap 'rm -f "$KUBECONFIG"' EXIT; trap 'exit 1' HUP INT PIPE TERM
printf %s ${reveal(jsonOf(kubeconfig))} > "$KUBECONFIG"`;
  const file = kubeconfig instanceof Secret ? kubeconfig.reveal() : String(kubeconfig);
  // Helm would go on without the file, and ask another cluster.
  return sh`export KUBECONFIG=${file.startsWith('~/') ? sh`"$HOME"${file.slice(1)}` : file}
[ -r "$KUBECONFIG" ] || { printf 'the kubeconfig %s is missing or not readable\\n' "$KUBECONFIG" >&2; exit 1; }`;
}

/** For a query of Helm that failed. */
export function helmFailure({ code, stderr }: Answer, fix: string): Refuse {
  if (code === 127)
    return refuse(
      'Helm is not installed',
      'Install it in an earlier task, or set binary_path. The variable charts needs no Helm on the host.',
    );
  const reason = stderr
    .replace(/^WARNING.*\n/gm, '')
    .replace(/^Error: /m, '')
    .trim();
  return refuse(`helm failed: ${reason || `exit status ${code}`}`, fix);
}

/** `[name]` if a flag is set. */
export function flagIf(isSet: boolean | undefined, name: string): readonly string[] {
  return isSet === true ? [name] : [];
}
