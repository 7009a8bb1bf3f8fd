/** Request size limits in bytes. nginx and the service enforce the same ones. */
export const LIMITS = {
  body: 102_400,
  /**
   * The limit for the request line, including its CRLF. nginx applies the same limit to each header
   * line.
   */
  line: 8192,
  /**
   * The limit for the URL and all headers together. Koa checks this limit after nginx has forwarded
   * the request, so headers added by nginx count too.
   */
  headers: 16_384,
} as const;
