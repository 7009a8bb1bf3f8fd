const COMPONENT = "'file://component_classic_hashing'";
const PROCEDURE = 'mysql.holdfast_install_hashing';

/**
 * Statements for `init_file` that install the component with MD5(), SHA1() and SHA(), which were
 * built in before MySQL 9.6. MySQL does not replicate INSTALL COMPONENT, so each server installs it
 * before it accepts connections or applies transactions. Binary logging must be off.
 *
 * mysqld skips the rest of the file after an error, and only a stored program can ignore one. A
 * server whose installation lacks the component thus starts normally, without the functions.
 */
export const INSTALL_CLASSIC_HASHING = `DROP PROCEDURE IF EXISTS ${PROCEDURE};
DELIMITER $$
CREATE PROCEDURE ${PROCEDURE}() SQL SECURITY INVOKER BEGIN
  DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END;
  IF 0 /*!90600 + 1 */ AND ${COMPONENT} NOT IN (SELECT component_urn FROM mysql.component) THEN
    INSTALL COMPONENT ${COMPONENT};
  END IF;
END$$
DELIMITER ;
CALL ${PROCEDURE}();
DROP PROCEDURE ${PROCEDURE};`;
