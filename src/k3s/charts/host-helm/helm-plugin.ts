import { argumentsOf, choice, linkTarget, text } from '../../../ansible/steps/arguments.ts';
import { option } from '../../../ansible/steps/run-action.ts';
import { sh } from '../../../core/shell.ts';
import type { Run } from '../../../engine/action.ts';
import { dangerSubject } from '../../../engine/danger.ts';
import { ask } from '../../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../../engine/step.ts';
import type { Answer } from '../../../ssh/connection.ts';
import { HelmCommand, helmArguments, helmFailure } from './helm-command.ts';

const args = argumentsOf([], {
  state: choice(
    ['present', 'absent', 'latest'],
    'Default present. `latest` updates an installed plugin in every run.',
  ),
  plugin_path: linkTarget('For `present`: the URL of the plugin, or a directory on the host.'),
  plugin_version: text('For `present`: the version to install. An installed plugin keeps its version.'),
  plugin_name: text('For `absent` and `latest`: the name in `helm plugin list`.'),
  ...helmArguments,
});

interface Observed {
  readonly plugins: readonly string[] | Answer;
}

/** Helm's error for a plugin that is installed. */
const EXISTS = 'plugin already exists';

/** `kubernetes.core.helm_plugin`. */
export const helmPluginStep = defineStep<typeof args, Observed>({
  name: 'helm_plugin',
  summary: "Installs, updates or uninstalls a plugin of the Helm of the task's user.",
  args,
  examples: [`- helm_plugin: plugin_path=https://github.com/databus23/helm-diff`],
  moreHostPaths: () => ['kubeconfig'],
  look: (args, host) => ({
    plugins: ask(new HelmCommand(args, host).fact('package:helm', sh`"$helm" plugin list`, parsePlugins)),
  }),
  plan({ plugins }, args, host): Plan<Observed> {
    if ('code' in plugins) return helmFailure(plugins, 'Check `helm plugin list` on the host.');
    const { state = 'present', plugin_path: source, plugin_name: name } = args;
    const helm = new HelmCommand(args, host);
    const idle = (msg: string): Plan<Observed> => unchanged(msg, { ...helm.result(), rc: 0, msg });
    if (state === 'present') {
      if (source === undefined)
        return refuse('plugin_path is missing', 'Add the URL or directory of the plugin.');
      // Only the download shows the name of a plugin, but by convention that of helm-diff is diff.
      const likelyName = /(?:helm-)?([^/]+?)(?:\.git)?\/?$/.exec(source)?.[1] ?? source;
      if (plugins.includes(likelyName)) return idle(`the plugin ${likelyName} is installed`);
      const words = ['plugin', 'install', ...option('--version', args.plugin_version), '--', source];
      const script = sh`output=$("$helm" ${words} 2>&1); code=$?
[ "$code" = 0 ] && { printf '%s\\n' "$output"; exit; }
printf '%s\\n' "$output" >&2
case $output in *${EXISTS}*) ;; *) exit "$code" ;; esac`;
      return planCommand(
        `the plugin ${likelyName} is not listed`,
        helm.action(`install the Helm plugin ${likelyName}`, script),
        words,
        helm,
      );
    }
    if (name === undefined) return refuse('plugin_name is missing', 'Add the name from `helm plugin list`.');
    if (!plugins.includes(name)) return idle(`the plugin ${name} is not installed`);
    const verb = state === 'absent' ? 'uninstall' : 'update';
    const words = ['plugin', verb, '--', name];
    const action = helm.action(
      `${verb} the Helm plugin ${name}`,
      sh`"$helm" ${words}`,
      state === 'absent' ? dangerSubject('helm-plugin', name) : undefined,
    );
    return planCommand(`the plugin ${name} is installed`, action, words, helm);
  },
});

function planCommand(
  because: string,
  action: Run,
  words: readonly string[],
  helm: HelmCommand,
): Plan<Observed> {
  return change(because, [action], {
    imperative: true,
    after: {},
    result: ([answer]) => ({
      ...helm.result(words, answer),
      ...(answer?.code === 0 ? { msg: (answer.stdout || answer.stderr).trim() } : {}),
      rc: answer?.code,
      changed: answer?.code === 0 && !answer.stderr.includes(EXISTS),
    }),
  });
}

/** A table with a header; the first column is the name. */
function parsePlugins(answer: Answer): Observed['plugins'] {
  return answer.code === 0 ? (answer.stdout.match(/^\S+/gm) ?? []).slice(1) : answer;
}
