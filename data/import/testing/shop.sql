-- The source database for the test dumps. It has each feature that an import must preserve or convert.
SET NAMES utf8mb4;
SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO';
CREATE DATABASE shop CHARACTER SET latin1;
USE shop;

CREATE TABLE customer (
  id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(80), note TEXT CHARACTER SET utf8mb4, photo BLOB,
  born DATE, seen TIMESTAMP NULL, size ENUM('s', 'm'), flags BIT(8), extra JSON, place POINT,
  initial CHAR(1) AS (LEFT(name, 1)), CONSTRAINT positive CHECK (flags >= 0)
) COMMENT 'ENGINE=MyISAM; it''s only a comment';
INSERT INTO customer (id, name, note, photo, born, seen, size, flags, extra, place) VALUES
  (0, 'Zoë', 'a;\nb\r\n-- c /* d \\', x'00275c22fffe0d0a1a3b5c', '0000-00-00', '2020-01-02 03:04:05',
    'xl', b'00100111', '{"a": "é\\""}', POINT(1, 2)),
  (2, 'O''Neil ?', '\\! true\nDELIMITER //', '', NULL, NULL, 'm', NULL, NULL, NULL);

CREATE TABLE bill (
  id INT PRIMARY KEY, customer INT, total DECIMAL(8, 2),
  CONSTRAINT of_customer FOREIGN KEY (customer) REFERENCES customer (id)
);
INSERT INTO bill VALUES (1, 2, 9.5), (2, 0, 20);

CREATE TABLE visit (page VARCHAR(20)) ENGINE=MyISAM ROW_FORMAT=FIXED;
INSERT INTO visit VALUES ('a'), ('a');
CREATE TABLE `café ``x` (id INT PRIMARY KEY, v INT, KEY USING HASH (v)) ENGINE=MEMORY;
INSERT INTO `café ``x` VALUES (1, 1);
CREATE TABLE line (bill INT, n INT AUTO_INCREMENT, PRIMARY KEY (bill, n)) ENGINE=MyISAM;
INSERT INTO line (bill) VALUES (1), (1), (2);
CREATE TABLE ticket (n INT AUTO_INCREMENT, UNIQUE (n));
INSERT INTO ticket VALUES (7);
CREATE TABLE shop (shop INT, my_row_id INT);
INSERT INTO shop VALUES (1, 1);
CREATE TABLE yearly (year INT NOT NULL) PARTITION BY RANGE (year)
  (PARTITION early VALUES LESS THAN (2000), PARTITION late VALUES LESS THAN MAXVALUE);
INSERT INTO yearly VALUES (1999), (2001), (2001);

CREATE USER gone@localhost;
GRANT ALL ON *.* TO gone@localhost;
DELIMITER //
CREATE DEFINER = gone@localhost FUNCTION gross(net DECIMAL(8, 2)) RETURNS DECIMAL(8, 2) DETERMINISTIC
  RETURN net * 2 //
CREATE TRIGGER billed AFTER INSERT ON bill FOR EACH ROW BEGIN
  -- It's a comment; with a quote.
  INSERT INTO visit (page) VALUES ('billed;');
END //
CREATE DEFINER = gone@localhost EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01'
  DO DELETE FROM visit //
SET sql_mode = 'NO_BACKSLASH_ESCAPES,ANSI_QUOTES' //
CREATE PROCEDURE "path"() BEGIN SELECT 'C:\' AS "é"; END //
DELIMITER ;
SET sql_mode = '';
CREATE DEFINER = gone@localhost VIEW totals AS SELECT id, gross(total) AS total FROM bill;
CREATE VIEW big AS SELECT totals.*, shop FROM totals, shop WHERE total > 20;

CREATE DATABASE crm;
CREATE TABLE crm.contact (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES shop.customer (id));
INSERT INTO crm.contact VALUES (2);
CREATE VIEW crm.names AS SELECT name FROM crm.contact JOIN shop.customer USING (id);
