import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface Comment {
  readonly id: number;
  readonly author: string;
  body: string;
}

/** Who a token belongs to. */
const owners: Readonly<Record<string, string>> = { 'job-token': 'bot', 'comment-token': 'bot' };

/**
 * The part of a code host's API that the pipelines use, for the one pull request 7 of acme/clusters. It answers as the documentation
 * of GitHub and GitLab says, and as Gitea's source does: that lists all comments on one page, and reads only JSON that is called so.
 */
export class CodeHost implements AsyncDisposable {
  readonly comments: Comment[] = [];
  /** People who may merge. */
  readonly maintainers = new Set(['maya']);
  /** The last commit of the pull request; empty if a push belongs to none. */
  mergeRequestCommit = '';
  /** For GitHub: the commit that its merge has put on the default branch. */
  mergeCommit = '';
  readonly #server = createServer((request, response) => {
    void this.#answer(request).then(({ status, data }) => {
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(data));
    });
  });

  static async start(platform: 'github' | 'gitlab' | 'gitea'): Promise<CodeHost> {
    const host = new CodeHost(platform);
    await new Promise<void>((resolve) => host.#server.listen(0, '127.0.0.1', resolve));
    return host;
  }

  private constructor(readonly platform: 'github' | 'gitlab' | 'gitea') {}

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  write(author: string, body: string): Comment {
    const comment = { id: this.comments.length + 100, author, body };
    this.comments.push(comment);
    return comment;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  async #answer(request: IncomingMessage): Promise<{ status: number; data: unknown }> {
    const { pathname, searchParams } = new URL(request.url ?? '', this.url);
    const author = this.#author(request);
    if (author === undefined) return { status: 401, data: { message: 'who are you?' } };
    const route = `${request.method} ${pathname}`;
    const [, person] = /^GET \/repos\/acme\/clusters\/collaborators\/(\w+)\/permission$/.exec(route) ?? [];
    if (person !== undefined) {
      return { status: 200, data: { user: { permissions: { maintain: this.maintainers.has(person) } } } };
    }
    if (route === 'GET /user') return { status: 200, data: this.#user(author) };
    if (/^GET \/projects\/12\/repository\/commits\/[0-9a-f]{40}\/merge_requests$/.test(route)) {
      const found = this.mergeRequestCommit === '' ? [] : [{ iid: 7, sha: this.mergeRequestCommit }];
      return { status: 200, data: found };
    }
    if (/^GET \/repos\/acme\/clusters\/commits\/[0-9a-f]{40}\/pulls$/.test(route)) {
      // Open pull requests that contain the commit are listed too.
      const open = { number: 8, merged_at: null, merge_commit_sha: null, head: { sha: 'b'.repeat(40) } };
      const merged = {
        number: 7,
        merged_at: '2026-12-01T10:00:00Z',
        merge_commit_sha: this.mergeCommit,
        head: { sha: this.mergeRequestCommit },
      };
      return { status: 200, data: this.mergeRequestCommit === '' ? [open] : [open, merged] };
    }
    const all =
      this.platform === 'gitlab'
        ? '/projects/12/merge_requests/7/notes'
        : '/repos/acme/clusters/issues/7/comments';
    const one = this.platform === 'gitlab' ? `${all}/` : '/repos/acme/clusters/issues/comments/';
    if (route === `GET ${all}`) {
      const size = Number(searchParams.get('per_page') ?? 30);
      const first = (Number(searchParams.get('page') ?? 1) - 1) * size;
      const shown = this.platform === 'gitea' ? this.comments : this.comments.slice(first, first + size);
      return { status: 200, data: shown.map((comment) => this.#shown(comment)) };
    }
    const body = await bodyOf(request);
    if (route === `POST ${all}`) return { status: 201, data: this.#shown(this.write(author, body)) };
    const change = this.platform === 'gitlab' ? 'PUT' : 'PATCH';
    const comment = this.comments.find(({ id }) => route === `${change} ${one}${id}`);
    if (comment === undefined) return { status: 404, data: { message: `no ${route}` } };
    comment.body = body;
    return { status: 200, data: this.#shown(comment) };
  }

  #author({ headers, method }: IncomingMessage): string | undefined {
    if (this.platform !== 'gitlab') return owners[headers.authorization?.replace('Bearer ', '') ?? ''];
    // A job's own token may read merge requests, and write nothing.
    return owners[
      String(method === 'GET' && headers['job-token'] ? headers['job-token'] : headers['private-token'])
    ];
  }

  #user(author: string): object {
    const bots = { github: 'github-actions[bot]', gitea: 'gitea-actions', gitlab: 'project_12_bot' };
    const login = author === 'bot' ? bots[this.platform] : author;
    return { id: [...author].reduce((sum, letter) => sum + letter.charCodeAt(0), 0), login, username: login };
  }

  #shown({ id, author, body }: Comment): object {
    return { id, body, user: this.#user(author), author: this.#user(author) };
  }
}

async function bodyOf(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(chunk as Buffer);
  if (request.headers['content-type'] !== 'application/json') return '';
  return (JSON.parse(Buffer.concat(chunks).toString()) as { body: string }).body;
}
