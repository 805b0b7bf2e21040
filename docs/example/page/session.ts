/** The backend's response to `GET /session`. */
export interface Session {
  /** The URL of the cluster. */
  tidal: string;
  token: string;
  user: string;
  /** The account's name, or null for an anonymous visitor. */
  name: string | null;
}

export async function fetchSession(): Promise<Session> {
  const response = await fetch("/session");
  if (!response.ok) throw new Error(`GET /session returned ${response.status}`);

  return response.json();
}

/** Returns a function for the adapter's token option. The adapter calls it for its first request, and again whenever the token has expired. */
export function tokenSource(session: Session): () => Promise<string> {
  let unused: string | undefined = session.token;

  return async () => {
    const token = unused ?? (await fetchSession()).token;
    unused = undefined;
    return token;
  };
}
