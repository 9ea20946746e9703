import type { AnyAuthMethod, ParsedKey } from 'ssh2';
import { FleetError } from '../core/errors.ts';
import { kept } from '../core/once-per.ts';
import { agentIdentities, narrowedAgent } from './agent.ts';
import { authFailed } from './connect-errors.ts';
import { agentEnvPrefix } from './control-node.ts';
import { type Credential, keyMissing, keyNeedsAgent, keyNotInAgent } from './error-codes.ts';
import type { PrivateKeys } from './private-keys.ts';
import type { Target } from './target.ts';

/** The keys that all logins of a run share. */
export interface SharedKeys {
  readonly keys: PrivateKeys;
  /** The keys of each agent, by its socket. */
  readonly agents: Map<string, Promise<readonly ParsedKey[] | undefined>>;
}

interface Attempt {
  readonly credential: Credential;
  readonly method: 'publickey' | 'password' | 'keyboard-interactive';
  /** Returns `undefined` if there is no usable key that was not offered yet. */
  readonly make: () => Promise<AnyAuthMethod | undefined> | AnyAuthMethod | undefined;
}

/** The methods to try, in order, and their results. Starts with publickey, without ssh2's `none` request: that saves a round trip. */
export class AuthAttempts {
  readonly #tried: Credential[] = [];
  readonly #agentErrors: string[] = [];
  readonly #offered = new Set<string>();
  #mayShowPassword = true;
  #queue: Promise<Attempt[]> | undefined;
  #methods: readonly string[] | undefined;
  #keyError: FleetError | undefined;

  constructor(
    private readonly target: Target,
    private readonly shared: SharedKeys,
  ) {}

  get begun(): boolean {
    return this.#tried.length > 0;
  }

  /** Like ssh, sends no password to a host whose key has changed. */
  withholdPassword(): void {
    this.#mayShowPassword = false;
  }

  recordAgentError(error: Error): void {
    this.#agentErrors.push(error.message);
  }

  error(cause: Error): FleetError {
    // If nothing was tried, the unusable key is the reason.
    if (this.#keyError !== undefined && !this.begun) return this.#keyError.within({ host: this.target.name });
    const report = {
      tried: [...this.#tried],
      agentErrors: [...this.#agentErrors],
      keyError: this.#keyError,
      methods: this.#methods,
      isPasswordWithheld: !this.#mayShowPassword,
    };
    return authFailed(this.target, report, cause);
  }

  /** @param methods the methods that the server accepts; `null` before it has answered */
  async next(methods: readonly string[] | null): Promise<AnyAuthMethod | undefined> {
    if (methods !== null) this.#methods = methods;
    this.#queue ??= this.#plan();
    const queue = await this.#queue;
    for (let attempt = queue.shift(); attempt !== undefined; attempt = queue.shift()) {
      if (methods !== null && !methods.includes(attempt.method)) continue;
      if (attempt.method !== 'publickey' && !this.#mayShowPassword) continue;
      const made = await attempt.make();
      if (made === undefined) continue;
      this.#tried.push(attempt.credential);
      return made;
    }
    if (this.#methods !== undefined || this.begun) return undefined;
    // There is no key and no password. The server may accept the user without one; otherwise it lists its methods.
    this.#methods = [];
    return { type: 'none', username: this.target.user };
  }

  async #plan(): Promise<Attempt[]> {
    const { hasExplicitIdentities, identitiesOnly, agentSocket } = this.target;
    const agentKeys = (agentSocket === undefined ? undefined : await this.#heldBy(agentSocket)) ?? [];
    const files = this.target.identityFiles.map((path) => this.#keyFile(path, agentKeys));
    const agent: Attempt[] =
      agentKeys.length === 0 || identitiesOnly
        ? []
        : [
            {
              credential: { kind: 'agent', keys: agentKeys.length },
              method: 'publickey',
              make: () => this.#byAgent(agentKeys),
            },
          ];
    return [...(hasExplicitIdentities ? [...files, ...agent] : [...agent, ...files]), ...this.#byPassword()];
  }

  #byPassword(): Attempt[] {
    const { password, user } = this.target;
    if (password === undefined) return [];
    return [
      {
        credential: { kind: 'password' },
        method: 'password',
        make: () => ({ type: 'password', username: user, password: password.reveal() }),
      },
      {
        credential: { kind: 'keyboard-interactive' },
        method: 'keyboard-interactive',
        make: () => {
          let rounds = 0;
          return {
            type: 'keyboard-interactive',
            username: user,
            prompt: (_name, _instructions, _language, prompts, finish) => {
              rounds += 1;
              // After a wrong password the server asks again, and there is no other password to send.
              finish(
                rounds > 1 ? [] : prompts.map((prompt) => (prompt.echo === true ? '' : password.reveal())),
              );
            },
          };
        },
      },
    ];
  }

  #keyFile(path: string, agentKeys: readonly ParsedKey[]): Attempt {
    const { hasExplicitIdentities, user } = this.target;
    return {
      credential: { kind: 'key', path },
      method: 'publickey',
      make: async () => {
        let loaded = await this.shared.keys.load(path);
        if (loaded.kind === 'locked' || loaded.kind === 'public') {
          const { publicKey } = loaded;
          const agentKey =
            publicKey === undefined
              ? undefined
              : agentKeys.find((key) => key.getPublicSSH().equals(publicKey));
          if (agentKey !== undefined) return this.#byAgent([agentKey]);
        }
        if (loaded.kind === 'locked') loaded = await this.shared.keys.unlock(path);
        if (loaded.kind === 'key') {
          const [key] = this.#notOffered([loaded.key]);
          return key === undefined ? undefined : { type: 'publickey', username: user, key };
        }
        if (loaded.kind === 'public') {
          if (hasExplicitIdentities) this.#keyError ??= this.#privateHalfMissing(path);
        } else if (loaded.kind !== 'missing') this.#keyError ??= loaded.error;
        else if (hasExplicitIdentities) {
          this.#keyError ??= new FleetError(keyMissing({ path }));
        }
        return undefined;
      },
    };
  }

  #privateHalfMissing(path: string): FleetError {
    const { agentSocket } = this.target;
    return new FleetError(
      agentSocket === undefined
        ? keyNeedsAgent({ path })
        : keyNotInAgent({ path, agent: agentSocket, envPrefix: agentEnvPrefix(agentSocket) }),
    );
  }

  #byAgent(keys: readonly ParsedKey[]): AnyAuthMethod | undefined {
    const { agentSocket, user } = this.target;
    const fresh = this.#notOffered(keys);
    if (agentSocket === undefined || fresh.length === 0) return undefined;
    return { type: 'agent', username: user, agent: narrowedAgent(agentSocket, fresh) };
  }

  /** Returns the keys that were not offered before and marks them as offered. */
  #notOffered(keys: readonly ParsedKey[]): readonly ParsedKey[] {
    const fresh = keys.filter((key) => !this.#offered.has(blobOf(key)));
    for (const key of fresh) this.#offered.add(blobOf(key));
    return fresh;
  }

  #heldBy(socket: string): Promise<readonly ParsedKey[] | undefined> {
    return kept(this.shared.agents, socket, () => agentIdentities(socket));
  }
}

function blobOf(key: ParsedKey): string {
  return key.getPublicSSH().toString('base64');
}
