import { Secret } from '../core/secrets/secret.ts';
import { Web } from '../engine/http/web.ts';
import type { Access, WebOptions } from '../engine/http/web-retry.ts';

export interface Password {
  readonly username: string;
  readonly password: Secret;
}

export type Credentials =
  | Password
  /** Registries with OAuth 2 give this to `docker login` instead of a password. */
  | { readonly identityToken: Secret };

/**
 * The credentials in an entry of docker's config.json or k3s' registries.yaml; `undefined` if it has none.
 * @param entry `auth` is `user:password` in base64
 */
export function credentialsOf(
  identityToken: string | undefined,
  entry: { readonly username?: string; readonly password?: string; readonly auth?: string },
): Credentials | undefined {
  if (identityToken) return { identityToken: new Secret(identityToken) };
  const pair = Buffer.from(entry.auth ?? '', 'base64')
    .toString('utf8')
    .replace(/\0+$/, '');
  const colon = pair.indexOf(':');
  return (
    passwordIn(entry.username, entry.password) ??
    (colon < 1 ? undefined : passwordIn(pair.slice(0, colon), pair.slice(colon + 1)))
  );
}

/** `undefined` if the name is empty or either value is not a string. */
export function passwordIn(username: unknown, password: unknown): Password | undefined {
  return typeof username === 'string' && username !== '' && typeof password === 'string'
    ? { username, password: new Secret(password) }
    : undefined;
}

/** Trusts one more CA, if a file with it is given. */
export function webTrusting(caFile: string | undefined, options: WebOptions): Web {
  return new Web({ ...options, caFiles: [options.caFiles ?? [], caFile ?? []].flat() });
}

interface Challenge {
  readonly scheme: string;
  readonly parameters: Readonly<Record<string, string>>;
}

/** Access to one repository. The registry's challenge decides whether it needs a token or the password. */
export class RegistryAccess implements Access {
  #authorization: Secret | undefined;

  constructor(
    private readonly web: Web,
    private readonly repository: string,
    private readonly credentials: Credentials | undefined,
  ) {}

  async headers(): Promise<Readonly<Record<string, string>>> {
    return this.#authorization === undefined ? {} : { authorization: this.#authorization.reveal() };
  }

  /** @see https://distribution.github.io/distribution/spec/auth/token/ */
  async challenged(text: string): Promise<boolean> {
    const challenge = challengeIn(text);
    const credentials = this.credentials;
    const basic =
      credentials === undefined || 'identityToken' in credentials
        ? undefined
        : basicAuthorization(credentials);
    if (challenge?.scheme === 'bearer') {
      const token = await this.#token(challenge.parameters, basic);
      if (token !== undefined) this.#authorization = new Secret(`Bearer ${token}`);
      return token !== undefined;
    }
    // The registry has already refused the password.
    if (challenge?.scheme !== 'basic' || basic === undefined || this.#authorization !== undefined)
      return false;
    this.#authorization = basic;
    return true;
  }

  async #token(
    parameters: Readonly<Record<string, string>>,
    basic: Secret | undefined,
  ): Promise<string | undefined> {
    const { realm } = parameters;
    if (realm === undefined || !URL.canParse(realm)) return undefined;
    const scope = parameters.scope ?? `repository:${this.repository}:pull`;
    const query = { ...(parameters.service === undefined ? {} : { service: parameters.service }), scope };
    const credentials = this.credentials;
    const answer =
      credentials !== undefined && 'identityToken' in credentials
        ? await this.web.answer(realm, {
            form: {
              ...query,
              grant_type: 'refresh_token',
              client_id: 'fleet',
              refresh_token: credentials.identityToken.reveal(),
            },
          })
        : await this.web.answer(withQuery(realm, query), { access: basic && always(basic) });
    return tokenIn(answer.bytes.toString('utf8'));
  }
}

/** Sends the password with every request, as helm does. */
export function passwordAccess(password: Password): Access {
  return always(basicAuthorization(password));
}

function always(authorization: Secret): Access {
  return {
    headers: async () => ({ authorization: authorization.reveal() }),
    challenged: async () => false,
  };
}

function basicAuthorization({ username, password }: Password): Secret {
  const pair = `${username}:${password.reveal()}`;
  return new Secret(`Basic ${Buffer.from(pair).toString('base64')}`);
}

function withQuery(url: string, query: Readonly<Record<string, string>>): string {
  const whole = new URL(url);
  for (const [name, value] of Object.entries(query)) whole.searchParams.set(name, value);
  return whole.href;
}

/** Reads `Bearer realm="…",service="…",scope="…"`. Of several challenges, the first known one counts. */
export function challengeIn(text: string): Challenge | undefined {
  const match = /(?:^|,\s*)(bearer|basic)\s+(.*)$/i.exec(text);
  if (match === null) return undefined;
  const parameters: Record<string, string> = {};
  for (const [, name = '', quoted, plain] of (match[2] ?? '').matchAll(
    /([a-z_]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,"]+))/gi,
  )) {
    parameters[name.toLowerCase()] = quoted?.replace(/\\(.)/g, '$1') ?? plain ?? '';
  }
  return { scheme: (match[1] ?? '').toLowerCase(), parameters };
}

function tokenIn(text: string): string | undefined {
  try {
    const { token, access_token: accessToken } = JSON.parse(text) as Record<string, unknown>;
    const found = token ?? accessToken;
    return typeof found === 'string' && found !== '' ? found : undefined;
  } catch {
    return undefined;
  }
}
