import { argumentsOf, choice, flag, secretText, text } from '../../../ansible/steps/arguments.ts';
import { reveal } from '../../../core/secrets/secret.ts';
import { sh } from '../../../core/shell.ts';
import { dangerSubject } from '../../../engine/danger.ts';
import { ask } from '../../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../../engine/step.ts';
import type { Answer } from '../../../ssh/connection.ts';
import { flagIf, HelmCommand, helmArguments, helmFailure } from './helm-command.ts';

const args = argumentsOf(['repo_name'], {
  repo_name: text('The name by which chart_ref refers to the repository.', { aliases: ['name'] }),
  repo_url: text('The URL of the repository.', { aliases: ['url'] }),
  repo_state: choice(['present', 'absent'], 'Default present.', { aliases: ['state'] }),
  repo_username: text('The user for the repository.', { aliases: ['username'] }),
  repo_password: secretText('The password of that user.', { aliases: ['password'] }),
  pass_credentials: flag('Sends the password also to the other hosts that the index names.'),
  force_update: flag('Adds the repository again in every run, also with another URL.', {
    aliases: ['force'],
  }),
  insecure_skip_tls_verify: flag("Does not verify the repository's certificate.", {
    aliases: ['skip_tls_certs_check'],
  }),
  ...helmArguments,
});

interface Observed {
  readonly repositories: readonly { readonly name: string; readonly url: string }[] | Answer;
}

/** `kubernetes.core.helm_repository`. */
export const helmRepositoryStep = defineStep<typeof args, Observed>({
  name: 'helm_repository',
  summary: "Adds a chart repository to the Helm of the task's user, or removes it.",
  args,
  examples: [`- helm_repository: name=longhorn url=https://charts.longhorn.io`],
  moreHostPaths: () => ['kubeconfig'],
  look: (args, host) => ({
    repositories: ask(
      new HelmCommand(args, host).fact('package:helm', sh`"$helm" repo list -o json`, parseRepositories),
    ),
  }),
  plan({ repositories }, args, host): Plan<Observed> {
    if ('code' in repositories) return helmFailure(repositories, 'Check `helm repo list` on the host.');
    const { repo_name: name, repo_url: url, repo_username: user, repo_password: password } = args;
    const helm = new HelmCommand(args, host);
    const found = repositories.find((one) => one.name === name);
    const others = repositories.filter((one) => one !== found);
    const because = `the repository ${name} ${found === undefined ? 'is missing' : 'exists'}`;
    const idle = unchanged(because, { repo_name: name, repo_url: url ?? null });
    if (args.repo_state === 'absent') {
      if (found === undefined) return idle;
      const words = ['repo', 'remove', '--', name];
      return change(
        because,
        [
          helm.action(
            `remove the Helm repository ${name}`,
            sh`"$helm" ${words}`,
            dangerSubject('helm-repository', name),
          ),
        ],
        {
          after: { repositories: others },
          result: ([answer]) => helm.result(words, answer),
        },
      );
    }
    if (url === undefined) return refuse('repo_url is missing', 'Add the URL, or state: absent.');
    if ((user === undefined) !== (password === undefined))
      return refuse('repo_username and repo_password belong together', 'Give both, or neither.');
    const isSame = found?.url.replace(/\/$/, '') === url.replace(/\/$/, '');
    if (found !== undefined && args.force_update !== true)
      return isSame
        ? idle
        : refuse(`the repository ${name} has another URL`, 'Add force_update: true to replace it.');
    const words = [
      ...['repo', 'add'],
      ...(user === undefined ? [] : ['--username', user, '--password-stdin']),
      ...flagIf(args.pass_credentials, '--pass-credentials'),
      ...flagIf(args.force_update, '--force-update'),
      ...flagIf(args.insecure_skip_tls_verify, '--insecure-skip-tls-verify'),
      ...['--', name, url],
    ];
    const script = sh`printf %s ${reveal(password ?? '')} | "$helm" ${words}`;
    return change(
      found === undefined ? because : 'force_update is true',
      [helm.action(`add the Helm repository ${name}`, script)],
      {
        imperative: args.force_update || undefined,
        after: { repositories: [...others, { name, url }] },
        touches: isSame ? [] : ['kubernetes:helm *'],
        result: ([answer]) => ({ ...helm.result(words, answer), changed: answer?.code === 0 }),
      },
    );
  },
});

/** Without repositories Helm 3 fails, and Helm 4 may print nothing. */
function parseRepositories(answer: Answer): Observed['repositories'] {
  if (/no repositories to show/.test(answer.stderr + answer.stdout)) return [];
  return answer.code === 0 ? JSON.parse(answer.stdout || '[]') : answer;
}
